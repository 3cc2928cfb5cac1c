import CairnKit
import Glibc

/// `cairn erase RECORD --ground GROUND --out CERTIFICATE`
struct EraseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "erase",
        abstract: "Permanently erase records and save the erasure certificate.",
        discussion: """
            This cannot be undone. All versions are destroyed, with their keys, index entries, \
            copies, fragments and referenced files. A legal hold blocks erasure, as does the \
            retention schedule for some grounds.

            An erasure takes two steps. The first run requests it, as --ask does. A privacy \
            officer approves it by running the same command; the requester can do so only after \
            the node's --erasure-delay. On a terminal, that run asks for confirmation. It then \
            lists each member's receipt, and what remains with whom.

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
    @Option(
        help: """
            The decision's reason, which every member can read: \
            \(ReasonCodes.erasureDecision.text). (default: the ground)
            """)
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
        try LedgerArgument.checkReason(reason, among: .erasureDecision)
    }

    func run() async throws {
        try await erasing.server.withClient { client, wallet in
            let scope = try await choice.scope(client, ground: ask ? nil : ground)
            guard let out, scope.delayDays == nil else {
                return try await request(scope, client, wallet)
            }
            scope.records.announce("erasing")
            try Self.confirm()
            let reason = reason ?? ground
            var erased = try await submit(
                scope.records.filter { $0.request == nil }.ids, reason: reason, client, wallet)
            for id in scope.records.compactMap({ $0.request.flatMap { Digest(hex: $0) } })
            where !erased.contains(id) {
                _ = try await erasing.submit(
                    .decide(id, approved: true, reason: reason), client, wallet)
                Output.error("erasure \(id)\n")
                erased.append(id)
            }
            // Only now: one that is late must not keep the other records from going.
            for (place, id) in erased.enumerated() {
                let name = place == 0 ? out : "\(out).\(place + 1)"
                try await ErasureCertificateCommand.save(id, to: name, client, erasing)
            }
        }
    }

    /// Fails afterwards if the caller meant to erase, so that no script takes that for done.
    private func request(_ scope: ErasureScope, _ client: CairnHTTPClient, _ wallet: Wallet)
        async throws
    {
        scope.records.announce("requesting erasure of")
        for id in try await submit(scope.records.ids, reason: nil, client, wallet) {
            erasing.output.tell("requested erasure \(id)", [("erasure", "\(id)")])
        }
        guard let days = scope.delayDays else { return }
        throw CommandFailure(
            .refused, "not-erased", "nothing was erased yet, because the request needs approval",
            hint: "another privacy officer approves it with the same command, or you can in "
                + Counted.text(days, "day"))
    }

    /// Requests the erasure in as many parts as it needs, and with a reason also approves it.
    private func submit(
        _ records: [Identifier], reason: String?, _ client: CairnHTTPClient, _ wallet: Wallet
    ) async throws -> [Digest] {
        var ids: [Digest] = []
        for start in stride(from: 0, to: records.count, by: ErasureContractCommand.recordsMax) {
            let part = Array(records.dropFirst(start).prefix(ErasureContractCommand.recordsMax))
            let id = try await erasing.submit(
                .request(records: part, ground: ground, reason: reason), client, wallet)
            if reason != nil { Output.error("erasure \(id)\n") }
            ids.append(id)
        }
        return ids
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
