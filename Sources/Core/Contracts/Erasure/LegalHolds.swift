import LedgerCore

/// Legal holds: records that must stay, whatever their schedule says.
enum LegalHolds {
    /// The most holds on one record, which bounds its entry's size.
    static let perRecordMax = 64

    static func place(
        _ hold: WirePlaceHold, _ id: Digest, _ authority: Authority, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        let records = try Erasure.records(hold.records)
        guard Name.isValid(hold.reason) else { throw Refusal(.malformed) }
        try authority.require(Erasure.officer, at: authority.member)
        for record in records {
            _ = try Erasure.own(record, of: authority.member, state)
            var entry = try RecordGuard.of(record, state)
            guard entry.holds.count < perRecordMax else { throw Refusal(.holdsFull) }
            entry.holds.append(id.bytes.field)
            entry.holds.sort { $0.lexicographicallyPrecedes($1) }
            state.set(.recordGuard(record), entry)
        }
        var entry = WireHoldState()
        entry.member = authority.member.bytes.field
        entry.officer = authority.author.bytes.field
        entry.sinceMs = context.timeMs
        entry.reason = hold.reason
        entry.records = hold.records
        entry.patients = hold.patients
        state.set(.hold(id), entry)
    }

    /// Lifts a hold. Its entry remains and names both officers.
    static func lift(
        _ lift: WireLiftHold, _ authority: Authority, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        guard let id = Digest(lift.hold), Name.isValid(lift.reason) else {
            throw Refusal(.malformed)
        }
        guard var hold = try state.value(.hold(id), as: WireHoldState.self), hold.liftedBy.isEmpty
        else { throw Refusal(.unknownHold) }
        guard Identifier(hold.member) == authority.member else { throw Refusal(.notCustodian) }
        try authority.require(Erasure.officer, at: authority.member)
        for record in try Erasure.records(hold.records) {
            var entry = try RecordGuard.of(record, state)
            entry.holds.removeAll { $0 == lift.hold }
            RecordGuard.keep(entry, of: record, &state)
        }
        hold.liftedBy = authority.author.bytes.field
        hold.liftedMs = context.timeMs
        hold.liftedBecause = lift.reason
        state.set(.hold(id), hold)
    }
}
