import Contracts
import LedgerCore

/// The state after the replay.
extension MembershipReplay {
    /// The finality rule. Replay cannot produce an unreadable entry; one would mean two thirds of
    /// all members.
    var rule: FinalityRule {
        (try? Validators.rule(state))
            ?? FinalityRule(validators: Array(memberKeys.keys), quorum: .twoThirds)
    }

    /// How often the quorum and the validators have changed.
    var ruleChanges: Int {
        let quorums = (try? state.value(.quorum, as: WireQuorumState.self))?.changes.count ?? 0
        return quorums + ((try? Validators.changes(state).count) ?? 0)
    }

    /// The current checkpoint keys of the members that have not been removed.
    var memberKeys: [Identifier: [UInt8]] {
        everyMemberKey.filter { id, _ in
            (try? state.value(.member(id), as: WireMemberState.self))?.isStruck == false
        }.compactMapValues(\.first)
    }

    /// Current and former checkpoint keys of all past and present members, newest first.
    var everyMemberKey: [Identifier: [[UInt8]]] {
        var keys = [Identifier: [[UInt8]]]()
        for id in state.writes.compactMap({ StateKey.memberID(inKey: $0.key) }) {
            guard let member = try? state.value(.member(id), as: WireMemberState.self) else {
                continue
            }
            keys[id] =
                [[UInt8](member.description_p.checkpointKey)]
                + member.formerCheckpointKeys.reversed().map(\.key)
        }
        return keys
    }

    /// Current and former signing keys of all nodes, including retired ones, newest first.
    var stampKeys: [Identifier: [PublicKey]] {
        var keys = [Identifier: [PublicKey]]()
        let text = StateEntryText(state.contracts)
        for write in state.writes where text.kind(write.key) == .node {
            guard let id = Identifier(write.key.dropFirst()),
                let node = try? state.value(.node(id), as: WireNodeState.self)
            else { continue }
            keys[id] = node.everyStampKey.compactMap { try? PublicKey($0) }
        }
        return keys
    }

    /// The member of each node, retired ones too.
    var nodeMembers: [Identifier: ProofReport.Member] {
        var members = [Identifier: ProofReport.Member]()
        for node in stampKeys.keys {
            guard let id = self.node(node).flatMap({ Identifier($0.member) }) else { continue }
            members[node] = ProofReport.Member(id: id, name: member(id)?.name ?? "")
        }
        return members
    }
}
