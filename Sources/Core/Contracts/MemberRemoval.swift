package import LedgerCore

/// Members that take no part any more: struck by the majority, or gone by their own word; from
/// version 3 of members on (docs/design/ledger.md).
///
/// Their people and nodes stay known, so that what they signed is checked for as long as the ledger
/// stands. They say nothing new: no transaction of theirs is taken, and no stamp of theirs counts.
enum MemberRemoval {
    /// The member that a command names, where it can be struck: asked before there are votes, so
    /// that nobody votes in vain.
    static func member(
        _ command: WireStrikeMember, _ state: StateOverlay
    ) throws -> (id: Identifier, entry: WireMemberState) {
        guard let id = Identifier(command.member) else { throw Refusal(.malformed) }
        guard let entry = try state.value(.member(id), as: WireMemberState.self), !entry.isStruck
        else { throw Refusal(.unknownSubject) }
        if try Consensus.etcd(state) == nil {
            // A founder's node orders, and no other can take its place.
            guard entry.since > 0 else { throw Refusal(.memberOrders) }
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
    /// Whether it takes no part any more.
    package var isStruck: Bool { until != 0 }
}

extension StateOverlay {
    /// Whether somebody is a member: admitted, and not struck since.
    package func takesPart(_ member: Identifier) throws -> Bool {
        try value(.member(member), as: WireMemberState.self)?.isStruck == false
    }
}
