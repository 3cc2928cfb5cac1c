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

    /// Asks the node which records these are. Patients come last, since the others are found and
    /// their retention is counted by them.
    ///
    /// - Parameter ground: refused where something stands in its way.
    func scope(_ client: CairnHTTPClient, ground: String? = nil) async throws -> ErasureScope {
        let call = try ErasureRoutes.scope.call(query: [
            "record": record, "subject": subject, "ground": ground,
        ])
        let scope: ErasureScope
        do {
            scope = try await client.answer(to: call)
        } catch ClientError.refused(403, let answer) {
            // A patient reads no lists of records, and may know the id of one.
            guard let record, Identifier(hex: record) != nil else {
                throw ClientError.refused(status: 403, answer)
            }
            return ErasureScope(records: [.init(record: record, reference: record)])
        }
        let isPatient = { (one: ErasureScope.Record) in one.reference.hasPrefix("Patient/") }
        return ErasureScope(
            records: scope.records.filter { !isPatient($0) } + scope.records.filter(isPatient),
            delayDays: scope.delayDays)
    }
}

extension [ErasureScope.Record] {
    var ids: [Identifier] { compactMap { Identifier(hex: $0.record) } }

    /// Names the records on standard error, after what is done with them.
    func announce(_ what: String) {
        let names = map(\.reference).joined(separator: ", ")
        Output.error(
            TerminalText.escaped("\(what) \(Counted.text(count, "record")): \(names)") + "\n")
    }
}

/// An erasure or a hold on the command line.
struct ErasureChoice: ParsableArguments {
    @Argument(help: "The id, from `cairn erasure list`.") var id: String

    func validate() throws { _ = try digest() }

    func digest() throws -> Digest { try LedgerArgument.id(id) }
}
