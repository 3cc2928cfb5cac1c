import Identity
package import LedgerCore
import NodeSupport

extension PeerDirectory {
    /// A member's nodes in service, besides one.
    package func nodes(of member: Identifier, besides own: Identifier) throws -> [Identifier] {
        try nodes().filter { $0.member == member && $0.id != own && !$0.isRetired }.map(\.id)
    }
}

/// Keys that a member's nodes have in common. The primary rotates the token and reservation keys,
/// and replicas follow; the others cannot be rotated while there is a replica.
extension NodeSecrets {
    var isReplica: Bool { FileSystem.exists(directory.replicaMarker) }

    /// Takes over the primary's token and reservation keys, durably.
    package func importRotated(_ bytes: [UInt8]) throws {
        try change { keys in
            try keys.importRotated(bytes)
            return true
        }
    }

    /// Drops a request for a rotation that would leave the member's nodes with different keys.
    func requireRotatable(_ kind: NodeKeys.Kind, _ wish: KeyRenewal) throws {
        guard try !wish.isBegun() else { return }
        let problem: String
        switch kind {
        case .stamp, .transport, .sealing: return
        case .token, .claim:
            guard isReplica else { return }
            problem = "only on the primary"
        case .storage, .checkpoint, .authority:
            let peers = PeerDirectory(state: ledger)
            if try peers.nodes(of: identity.member, besides: identity.node).isEmpty { return }
            problem = "only after the member's other nodes are retired"
        }
        let message = "the \(kind.rawValue) key can be rotated \(problem)"
        try wish.refuse(because: message)
        throw NodeError(.conflict, message)
    }
}
