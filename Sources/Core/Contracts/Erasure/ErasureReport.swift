import LedgerCore

/// What a holder's node says that it destroyed.
enum ErasureReport {
    /// Ends claims of the records, and takes the node's word that nothing is left.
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
        // Where the last one was struck, somebody says once more what they said.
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

    /// Whether a holder reported, or still can: whoever was struck answers for nothing any more.
    private static func isAsked(
        _ holder: WireErasureHolder, _ state: StateOverlay
    ) throws -> Bool {
        guard holder.receipt.isEmpty, let member = Identifier(holder.member) else { return true }
        return try state.takesPart(member)
    }

    /// Removes claims that the records hold. Of others than these no node may dispose here.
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
