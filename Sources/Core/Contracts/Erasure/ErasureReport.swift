import LedgerCore

/// What a holder's node says that it destroyed.
enum ErasureReport {
    /// Releases the records' reservations and stores the node's receipt of destruction.
    static func apply(
        _ report: WireReportErasure, _ authority: Authority, _ context: BlockContext,
        _ state: inout StateOverlay
    ) throws {
        guard authority.author == authority.node else { throw Refusal(.policyNotMet) }
        guard let id = Digest(report.erasure), report.claims.count <= Erasure.claimsMax,
            report.receipt.isEmpty ? !report.claims.isEmpty : Digest(report.receipt) != nil
        else { throw Refusal(.malformed) }
        guard var erasure = try state.value(.erasure(id), as: WireErasureState.self) else {
            throw Refusal(.unknownErasure)
        }
        guard erasure.standing == .approved else { throw Refusal(.erasureClosed) }
        let asked = erasure.holders.count
        erasure.holders = try erasure.holders.filter { try isAsked($0, state) }
        guard
            let place = erasure.holders.firstIndex(where: {
                Identifier($0.member) == authority.member
            })
        else { throw Refusal(.notCustodian) }
        // If the last outstanding holder was removed, repeating a report completes the erasure.
        let known = erasure.holders[place].receipt
        guard known.isEmpty || erasure.holders.count < asked && known == report.receipt else {
            throw Refusal(.erasureClosed)
        }
        try end(report.claims, of: erasure, authority, &state)
        guard !report.receipt.isEmpty else { return }
        erasure.holders[place].node = authority.node.bytes.field
        erasure.holders[place].receipt = report.receipt
        erasure.holders[place].reportedMs = context.timeMs
        if erasure.holders.allSatisfy({ !$0.receipt.isEmpty }) { erasure.standing = .done }
        state.set(.erasure(id), erasure)
    }

    /// Whether a holder has reported or still can; a removed member cannot.
    private static func isAsked(
        _ holder: WireErasureHolder, _ state: StateOverlay
    ) throws -> Bool {
        guard holder.receipt.isEmpty, let member = Identifier(holder.member) else { return true }
        return try state.takesPart(member)
    }

    /// Releases reservations, refusing any held by a record outside this erasure.
    private static func end(
        _ claims: [some Sequence<UInt8>], of erasure: WireErasureState, _ authority: Authority,
        _ state: inout StateOverlay
    ) throws {
        let records = Set(erasure.records)
        for claim in claims {
            guard let id = Digest(claim) else { throw Refusal(.malformed) }
            let key = StateKey.claim(id, of: authority.member)
            guard let entry = try state.value(key, as: WireClaimState.self) else { continue }
            guard records.contains(entry.record) else { throw Refusal(.claimHeld) }
            state.remove(key)
        }
    }
}
