import CairnKit
import Glibc

/// `cairn erase RECORD --ground GROUND --out CERTIFICATE`
struct EraseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "erase",
        abstract: "Permanently erase records and save the erasure certificate.",
        discussion: """
            This cannot be undone. All versions are destroyed, with their keys, index entries, \
            copies, fragments and referenced files. Requires the privacy-officer role. A legal \
            hold blocks erasure, as does the retention schedule for some grounds. --ask only \
            requests the erasure, for a privacy officer to decide. On a terminal, the command asks \
            for confirmation. It then lists each member's receipt, and what remains with whom.

            GROUNDS: \(ErasureGround.allCases.map(\.rawValue).joined(separator: ", ")) \
            (docs/guides/erasure.md).


            """,
        examples: """
              cairn erase Observation/7f3a --ground unlawful --out wrong-patient.cert
              cairn erase --subject 41 --ground retention-ended --out 41.cert
              cairn erase --subject 41 --ground patient-request --ask
              cairn audit erasure 41.cert --trust genesis.cairn
            """)

    @OptionGroup var choice: RecordChoice
    @Option(help: "The ground for erasure, from the list above.") var ground: String
    @Option(help: "The file to write the certificate to.") var out: String?
    @Option(help: "The decision's reason code for the ledger. (default: the ground)")
    var reason: String?
    @Flag(help: "Only request the erasure; a privacy officer decides.") var ask = false
    @OptionGroup var erasing: SigningOptions

    func validate() throws {
        guard ErasureGround(rawValue: ground) != nil else {
            throw ValidationError(
                "\(ground) is not a valid ground; `cairn erase --help` lists them")
        }
        guard ask == (out == nil) else {
            throw ValidationError("specify the certificate file with --out, or use --ask")
        }
        guard !ask || reason == nil else {
            throw ValidationError("--reason applies to a decision and cannot be used with --ask")
        }
        try LedgerArgument.checkReason(reason)
    }

    func run() async throws {
        let reason = ask ? nil : reason ?? ground
        try await erasing.server.withClient { client, wallet in
            let records = try await choice.records(
                client, ground: reason == nil ? nil : ground,
                what: reason == nil ? "requesting erasure of" : "erasing")
            if reason != nil { try Self.confirm() }
            var erased: [(id: Digest, out: String)] = []
            for start in stride(from: 0, to: records.count, by: ErasureContractCommand.recordsMax) {
                let part = Array(records.dropFirst(start).prefix(ErasureContractCommand.recordsMax))
                let id = try await erasing.submit(
                    .request(records: part, ground: ground, reason: reason), client, wallet)
                guard let out else {
                    erasing.output.tell("requested erasure \(id)", [("erasure", "\(id)")])
                    continue
                }
                Output.error("erasure \(id)\n")
                let name =
                    start == 0 ? out : "\(out).\(start / ErasureContractCommand.recordsMax + 1)"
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
        Output.error("This cannot be undone. Erase permanently? [y/N] ")
        guard ["y", "yes"].contains(readLine()?.lowercased() ?? "") else {
            throw CommandFailure(
                .refused, "not-erased", "nothing was erased",
                hint: "inspect a record with `cairn get`")
        }
    }
}
