import Contracts
package import LedgerCore
import LedgerRuntime

/// The node that orders, as the ledger knows it.
package struct Leader: Sendable {
    package let node: Identifier
    package let member: Identifier
    private let state: WireNodeState
    /// With which its checkpoints are signed, as the log and as a member; the newest first.
    private let logKeys: [NoteKey]
    private let memberKeys: [NoteKey]

    /// Whether it signed a block's header, with the key that it had when the block was made, as far
    /// as that is known here.
    func signed(_ head: SignedHeader) throws -> Bool {
        guard head.node == node else { return false }
        return head.holds(key: try PublicKey(state.stampKey(ofBlock: head.header.height)))
    }

    /// Whether it signed a checkpoint as the log.
    func signedLog(_ checkpoint: Checkpoint) -> Bool {
        logKeys.contains { $0.verify(checkpoint) != nil }
    }

    /// The checkpoint with just one valid signature by this node; `nil` if it has none.
    func signed(_ checkpoint: Checkpoint) -> Checkpoint? {
        checkpoint.signatures.lazy.map(checkpoint.with).first { alone in
            (logKeys + memberKeys).contains { $0.verify(alone) != nil }
        }
    }

    /// Reads it; `nil` where the ledger has no such node in service.
    static func find(
        _ node: Identifier, in state: LedgerState, network: Digest, channel: String
    ) throws -> Leader? {
        guard let found = try state.node(node), !found.retired,
            let id = Identifier(found.description_p.member), let member = try state.member(id)
        else { return nil }
        let origin = Checkpoint.origin(network: network, channel: channel)
        let keys =
            [[UInt8](member.description_p.checkpointKey)]
            + member.formerCheckpointKeys.reversed().map(\.key)
        return Leader(
            node: node, member: id, state: found,
            logKeys: keys.map { NoteKey(name: origin, algorithm: .ed25519, publicKey: $0) },
            memberKeys: keys.map {
                NoteKey(name: "\(origin)/\(id)", algorithm: .cosignature, publicKey: $0)
            })
    }
}
