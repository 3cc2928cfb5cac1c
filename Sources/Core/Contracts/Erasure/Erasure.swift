package import LedgerCore

/// Permanent erasure of records: requests, decisions, legal holds and the nodes' reports of
/// destruction (docs/design/vault.md).
///
/// The ledger knows neither a record's patient nor its age, so the custodian's node checks the
/// ground against the retention schedule. The ledger enforces who may decide, that a legal hold
/// blocks erasure, and that an erased record gets no new version.
package enum Erasure: LedgerContract {
    package static let name = Contracts.Name.erasure
    package static let admitsNodes = true

    /// The most records per request or hold: enough for most patients, and fits in one intent.
    static let recordsMax = 16_384
    /// The most reservations that one report releases.
    static let claimsMax = 8_192

    /// Whoever decides for a member.
    static let officer = SignaturePolicy.role(.privacyOfficer)
    /// Whoever decides about an appeal: also an administrator, for many members have one officer.
    static let appealed = SignaturePolicy.or([officer, .role(.administrator)])

    package static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        let command: WireErasureCommand = try Contracts.command(transaction.intent.command)
        if case .report(let report) = command.command {
            return try ErasureReport.apply(report, authority, context, &state)
        }
        if authority.author == authority.node, case .request(let request) = command.command,
            try NodeRecords.areActive(state)
        {
            return try ErasureRequests.ask(request, transaction.id, authority, context, &state)
        }
        // Otherwise a node can only report what it destroyed.
        guard authority.author != authority.node else { throw Refusal(.policyNotMet) }
        // Holds and schedules are attributed to the author, so no officer may hide as a co-signer.
        let isAlone = transaction.stamps.allSatisfy { $0.purpose == .author }
        guard try isAlone || !ContractVersions.isStrict(state) else {
            throw Refusal(.stampNotAllowed)
        }
        switch command.command {
        case .retention(let set): try Retention.set(set.rules, authority, &state)
        case .hold(let hold):
            try LegalHolds.place(hold, transaction.id, authority, context, &state)
        case .lift(let lift): try LegalHolds.lift(lift, authority, context, &state)
        case .request(let request):
            try ErasureRequests.ask(request, transaction.signedID, authority, context, &state)
        case .decide(let decide):
            try ErasureRequests.decide(decide, authority, context, &state)
        case .appeal(let appeal): try ErasureRequests.appeal(appeal, authority, &state)
        case .report, nil: throw Refusal(.malformed)
        }
    }

    /// Parses a command's record ids, which must be non-empty, sorted and unique.
    static func records(_ fields: [some Sequence<UInt8>]) throws -> [Identifier] {
        let records = fields.compactMap { Identifier($0) }
        guard (1...recordsMax).contains(fields.count), records.count == fields.count,
            zip(records, records.dropFirst()).allSatisfy({ $0 < $1 })
        else { throw Refusal(.malformed) }
        return records
    }

    /// A record that is there, at this member, and not erased.
    static func own(
        _ record: Identifier, of member: Identifier, _ state: StateOverlay
    ) throws -> WireRecordState {
        guard let entry = try state.value(.record(record), as: WireRecordState.self) else {
            throw Refusal(.unknownRecord)
        }
        guard Identifier(entry.custodian) == member else { throw Refusal(.notCustodian) }
        guard entry.erasure.isEmpty else { throw Refusal(.recordErased) }
        return entry
    }
}

/// A record's legal holds and pending erasure request.
enum RecordGuard {
    static func of(_ record: Identifier, _ state: StateOverlay) throws -> WireRecordGuardState {
        try state.value(.recordGuard(record), as: WireRecordGuardState.self)
            ?? WireRecordGuardState()
    }

    /// Stores the entry, or removes it if it is empty.
    static func keep(
        _ entry: WireRecordGuardState, of record: Identifier, _ state: inout StateOverlay
    ) {
        if entry.holds.isEmpty, entry.asked.isEmpty {
            state.remove(.recordGuard(record))
        } else {
            state.set(.recordGuard(record), entry)
        }
    }
}
