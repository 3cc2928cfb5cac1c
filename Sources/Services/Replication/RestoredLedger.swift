import Glibc
package import LedgerCore
package import LedgerRuntime
package import NodeSupport
import Synchronization

/// `DIR/restored`: this ledger came from a backup, and other nodes may be ahead of it.
///
/// An ordering node accepts nothing until a node of every other member has reported its height,
/// since replacing blocks that others hold would fork the ledger. A follower reads no records until
/// it has caught up.
package final class RestoredLedger: Sendable {
    private let path: String
    private let missing: Mutex<Set<Identifier>>
    /// Whether it is known what was erased since the backup was made.
    private let isCurrent: Atomic<Bool>
    /// Whether the node may not order yet, as of the start.
    package let isHeld: Bool

    /// - Parameter creator: the node that proposed a private channel.
    package init(
        _ directory: DataDirectory, _ identity: NodeIdentity, _ members: PeerDirectory,
        creator: Identifier? = nil
    ) throws {
        path = directory.restored
        var others = Set<Identifier>()
        let orders = try identity.isLeader(creator: creator) && !members.isOrderedByEtcd()
        if FileSystem.exists(path), orders {
            // Only active members with a node in service can be ahead and report it.
            let active = try members.members().filter { $0.until == nil }.map(\.id)
            for node in try members.nodes() where !node.isRetired && node.member != identity.member
            {
                if active.contains(node.member) { others.insert(node.member) }
            }
        }
        missing = Mutex(others)
        isHeld = !others.isEmpty
        // No other member can be ahead.
        let isAlone = !isHeld && orders
        if isAlone, FileSystem.exists(path) { unlink(path) }
        isCurrent = Atomic(!FileSystem.exists(path))
    }

    /// Why records are not read yet; `nil` where they are. Something in them may have been erased
    /// since the backup was made, and must not come back.
    ///
    /// - Parameter follows: whether this node has caught up with the one that orders and carried
    ///   out all that was decided; `nil` where it orders itself.
    package func sealed(follows: () -> Bool?) -> NodeError? {
        if isCurrent.load(ordering: .acquiring) { return nil }
        if let problem { return problem }
        guard follows() ?? true else {
            return NodeError(
                .unavailable,
                "this node was restored from a backup and does not yet know of later erasures",
                hint: "the node resumes automatically once it has caught up with the ledger")
        }
        unlink(path)
        isCurrent.store(true, ordering: .releasing)
        return nil
    }

    /// Why transactions are refused; `nil` if the node may order.
    package var problem: NodeError? {
        let missing = missing.withLock { $0.sorted() }
        guard !missing.isEmpty else { return nil }
        let names = missing.map(\.description).joined(separator: ", ")
        return NodeError(
            .unavailable,
            "this ledger was restored from a backup, and it is not known yet whether a member is "
                + "ahead of it: \(names)",
            hint: "the node resumes once a node of each of these members has connected; if one "
                + "never will, stop this node, remove \(path) and restart it"
        )
    }

    /// Records that a member's node is not ahead. Returns whether it was the last one awaited.
    package func heard(_ member: Identifier) -> Bool {
        missing.withLock { missing in
            guard missing.remove(member) != nil, missing.isEmpty else { return false }
            unlink(path)
            return true
        }
    }

    /// The error that halts a node that has lost blocks.
    package static func lost(_ node: Identifier, from height: UInt64, head: UInt64) -> NodeError {
        NodeError(
            .halted,
            "halted at height \(head): node \(node) has blocks up to \(height - 1) that this node "
                + "ordered and has lost; this data directory is older than the members' ledger",
            hint: "restore a newer backup; ordering from here would fork the ledger")
    }
}
