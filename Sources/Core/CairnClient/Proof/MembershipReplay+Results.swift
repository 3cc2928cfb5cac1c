import Contracts
import LedgerCore
import StandardContracts

/// What the replayed transactions lead to.
extension MembershipReplay {
    /// The finality quorum. An unreadable entry cannot come of a replay; it would count as strict.
    var quorum: WireFinalityQuorum { (try? Consensus.quorum(state)) ?? .twoThirds }

    /// How often the members changed the quorum.
    var quorumChanges: Int {
        (try? state.value(.quorum, as: WireQuorumState.self))?.changes.count ?? 0
    }

    /// The members' checkpoint keys, after all that was replayed: whoever was struck signs for
    /// nobody.
    var memberKeys: [Identifier: [UInt8]] {
        everyMemberKey.filter { id, _ in
            (try? state.value(.member(id), as: WireMemberState.self))?.isStruck == false
        }.compactMapValues(\.first)
    }

    /// The keys of all that ever were members, and the ones that they replaced, the newest first.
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

    /// The keys with which nodes stamped, retired ones' too, after all that was replayed; of each
    /// the newest first.
    var stampKeys: [Identifier: [PublicKey]] {
        var keys = [Identifier: [PublicKey]]()
        for write in state.writes where StateEntryText.kind(write.key) == .node {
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
