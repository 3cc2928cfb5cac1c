package import LedgerCore

/// Removal of a member by majority vote or at its own request, from `members` 3
/// (docs/design/ledger.md).
///
/// Its people and nodes stay in the state, so that past signatures remain verifiable. Their new
/// transactions are refused and their signatures no longer count.
enum MemberRemoval {
    /// The member to remove. Throws if it cannot be removed, which is checked before any votes.
    static func member(
        _ command: WireStrikeMember, _ state: StateOverlay
    ) throws -> (id: Identifier, entry: WireMemberState) {
        guard let id = Identifier(command.member) else { throw Refusal(.malformed) }
        guard let entry = try state.value(.member(id), as: WireMemberState.self), !entry.isStruck
        else { throw Refusal(.unknownSubject) }
        if try Consensus.etcd(state) == nil {
            // Under local ordering, the member whose node orders cannot be removed.
            guard try !OrdererReplacement.orders(entry, state) else { throw Refusal(.memberOrders) }
        } else if try state.value(.roll, as: WireMembersRoll.self)?.members.count == 1 {
            throw Refusal(.lastMember)
        }
        return (id, entry)
    }

    static func strike(
        _ command: WireStrikeMember, _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        var (id, entry) = try MemberRemoval.member(command, state)
        entry.until = context.height
        entry.untilMs = context.timeMs
        state.set(.member(id), entry)
        try VoterSet.remove(id, &state)
    }
}

extension WireMemberState {
    /// Whether the member has been removed.
    package var isStruck: Bool { until != 0 }
}

extension StateOverlay {
    /// Whether the member was admitted and has not been removed.
    package func takesPart(_ member: Identifier) throws -> Bool {
        try value(.member(member), as: WireMemberState.self)?.isStruck == false
    }
}
