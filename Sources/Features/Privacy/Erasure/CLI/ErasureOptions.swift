import CairnKit

extension SigningOptions {
    /// Stamps a command of the contract erasure and hands it in; gives the transaction's id.
    func submit(
        _ act: ErasureContractCommand, _ client: CairnHTTPClient, _ wallet: Wallet
    ) async throws -> Digest {
        try await client.submit(act.bytes, to: "erasure", wallet, channel: channel)
    }

    /// The same, as all that a command does.
    func submit(_ act: ErasureContractCommand, done: String) async throws {
        try await server.withClient { client, wallet in
            let id = try await submit(act, client, wallet)
            output.tell("\(done), transaction \(id)", [("transaction", "\(id)")])
        }
    }
}

/// Records on the command line: one with its files, or all of a patient.
struct RecordChoice: ParsableArguments {
    @Argument(help: "Type/ID, or a record's 32 hexadecimal digits.") var record: String?
    @Option(help: "A patient's id; selects all their records.") var subject: String?

    func validate() throws {
        guard (record == nil) != (subject == nil) else {
            throw ValidationError("specify a record or --subject ID")
        }
    }

    /// Asks the node which records these are, and names them.
    ///
    /// - Parameter ground: refused where something stands in its way.
    func records(
        _ client: CairnHTTPClient, ground: String? = nil, what: String
    ) async throws -> [Identifier] {
        let query = subject.map { ("subject", $0) } ?? ("record", record ?? "")
        let scope: [ErasedScope]
        do {
            scope = try await client.erasureScope(query, ground: ground)
        } catch ClientError.refused(403, let answer) {
            // A patient reads no lists of records, and may know the id of one.
            guard let own = record.flatMap({ Identifier(hex: $0) }) else {
                throw ClientError.refused(status: 403, answer)
            }
            return [own]
        }
        let names = scope.map(\.reference).joined(separator: ", ")
        Output.error(
            TerminalText.escaped("\(what) \(Counted.text(scope.count, "record")): \(names)") + "\n")
        // A patient last: by them the others are found, and how long these are kept.
        let isPatient = { (one: ErasedScope) in one.reference.hasPrefix("Patient/") }
        return (scope.filter { !isPatient($0) } + scope.filter(isPatient)).map(\.record)
    }
}

/// An erasure or a hold on the command line.
struct ErasureChoice: ParsableArguments {
    @Argument(help: "The id, from `cairn erasure list`.") var id: String

    func validate() throws { _ = try digest() }

    func digest() throws -> Digest { try LedgerArgument.id(id) }
}

/// Why something is done, as a code.
struct ErasureReason: ParsableArguments {
    @Option(help: "A reason code for the ledger: lower-case letters, digits, hyphens.")
    var reason: String

    func validate() throws { try LedgerArgument.checkReason(reason) }
}
