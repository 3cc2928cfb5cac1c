import ArgumentParser
import CLIKit
import CairnClient
import Contracts
import Glibc
import LedgerCore

/// `cairn erase RECORD --ground GROUND --out CERTIFICATE`
struct EraseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "erase",
        abstract: "Erase records for good, and save the certificate of it.",
        discussion: """
            This cannot be taken back. All versions go, with their keys, search entries, copies \
            and fragments; of a record that names files, those too. It takes the role \
            privacy-officer. A legal hold stops it, and for some grounds the retention schedule. \
            With --ask, it is only asked for, and a privacy officer decides. On a terminal the \
            command asks before it begins.

            GROUNDS: \(ErasureGround.allCases.map(\.rawValue).joined(separator: ", ")) \
            (docs/guides/erasure.md).


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn erase Observation/7f3a --ground unlawful --out wrong-patient.cert
                          cairn erase --subject 41 --ground retention-ended --out 41.cert
                          cairn erase --subject 41 --ground patient-request --ask
                          cairn audit erasure 41.cert --trust genesis.cairn
                        """))

    @OptionGroup package var choice: RecordChoice

    @Option(help: "Why, from the list above.")
    var ground: String

    @Option(help: "The certificate's file.")
    var out: String?

    @Option(help: "The decision's reason, a code on the ledger; without it the ground.")
    var reason: String?

    @Flag(help: "Only ask; a privacy officer decides.")
    var ask = false

    @OptionGroup package var erasing: Erasing

    init() {}

    func validate() throws {
        guard ErasureGround(rawValue: ground) != nil else {
            throw ValidationError("\(ground) is no ground; `cairn erase --help` lists them")
        }
        guard ask == (out == nil) else {
            throw ValidationError("name the certificate's file with --out, or only --ask")
        }
        guard !ask || reason == nil else {
            throw ValidationError("--reason is the decision's, and --ask decides nothing")
        }
        if let reason, !Name.isValid(reason) {
            throw ValidationError("a reason has lower-case letters, digits and hyphens")
        }
    }

    func run() async throws {
        let (choice, ground, out, erasing) = (choice, ground, out, erasing)
        let reason = ask ? nil : reason ?? ground
        try await erasing.server.withClient { client, wallet in
            let records = try await choice.records(
                client, ground: reason == nil ? nil : ground,
                what: reason == nil ? "asking for" : "erasing")
            if reason != nil { try Self.confirm() }
            var erased: [(id: Digest, out: String)] = []
            for start in stride(from: 0, to: records.count, by: ErasureAct.recordsMax) {
                let part = Array(records.dropFirst(start).prefix(ErasureAct.recordsMax))
                let id = try await erasing.submit(
                    .request(records: part, ground: ground, reason: reason), client, wallet)
                guard let out else {
                    erasing.output.tell("asked, erasure \(id)", [("erasure", "\(id)")])
                    continue
                }
                Output.error("erasure \(id)\n")
                let name = start == 0 ? out : "\(out).\(start / ErasureAct.recordsMax + 1)"
                erased.append((id, name))
            }
            // Only now: one that is late must not keep the other records from going.
            for (id, name) in erased {
                try await ErasureCertificateCommand.save(id, to: name, client, erasing)
            }
        }
    }

    /// A mistyped id would take another patient's records. Scripts have no terminal, and go on.
    private static func confirm() throws {
        guard isatty(STDIN_FILENO) == 1 else { return }
        Output.error("This cannot be taken back. Erase for good? [y/N] ")
        guard ["y", "yes"].contains(readLine()?.lowercased() ?? "") else {
            throw CommandFailure(
                .refused, "not-erased", "nothing was erased",
                hint: "`cairn get` shows what a record is")
        }
    }
}
