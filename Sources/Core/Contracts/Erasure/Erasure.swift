package import LedgerCore

/// Erasing records for good: who asked, who decided, what stands in the way, and whose nodes say
/// that nothing is left (docs/design/vault.md).
///
/// The ledger knows neither whose a record is nor how old, so it cannot judge a ground: the
/// custodian's node does, by the schedule that lies here. What the ledger holds everybody to is who
/// may decide, that a legal hold stops it, and that nothing follows an erased record.
package enum Erasure: LedgerContract {
    package static let name = Contracts.Name.erasure
    package static let admitsNodes = true

    /// Records of one request or hold: what a patient has at most members, within one intent.
    static let recordsMax = 16_384
    /// Claims that one report ends.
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
        // About other records than its own a node says what it destroyed, and decides nothing.
        guard authority.author != authority.node else { throw Refusal(.policyNotMet) }
        // Holds and schedules are looked at by who the author is: no officer hides behind another.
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
            try ErasureRequests.ask(request, transaction.id, authority, context, &state)
        case .decide(let decide):
            try ErasureRequests.decide(decide, authority, context, &state)
        case .appeal(let appeal): try ErasureRequests.appeal(appeal, authority, &state)
        case .report, nil: throw Refusal(.malformed)
        }
    }

    /// Reads the records that a command names: some, sorted, each once.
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

/// What stands in the way of one record's erasure.
enum RecordGuard {
    static func of(_ record: Identifier, _ state: StateOverlay) throws -> WireRecordGuardState {
        try state.value(.recordGuard(record), as: WireRecordGuardState.self)
            ?? WireRecordGuardState()
    }

    /// Writes it, or nothing where nothing is left of it.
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
