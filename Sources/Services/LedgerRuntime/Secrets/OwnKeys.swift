import Contracts
import Identity
package import LedgerCore
package import NodeSupport
import Synchronization

/// This node's signing keys: the newest, or those that it had at a ledger height.
///
/// A statement about a block is always signed with the key in force at that block. A verifier then
/// needs the ledger only up to there.
package struct OwnKeys: Sendable {
    package let identity: NodeIdentity
    package let ledger: LedgerState

    package init(identity: NodeIdentity, ledger: LedgerState) {
        self.identity = identity
        self.ledger = ledger
    }

    /// Signs what is made now.
    var stamp: SigningKey { .ed25519(identity.keys.stamp) }

    /// Signs a block's header.
    package func stamp(ofBlock height: UInt64) throws -> SigningKey {
        guard let node = try ledger.node(identity.node) else { return stamp }
        if node.former.isEmpty, identity.keys.earlier(.stamp).isEmpty { return stamp }
        let key = try PublicKey(node.stampKey(ofBlock: height))
        return identity.keys.signingKey(.stamp, key) ?? stamp
    }

    /// Signs checkpoints of the log up to a block, with the public key.
    func checkpoint(afterBlock height: UInt64) throws -> (SigningKey, publicKey: [UInt8]) {
        let member = try ledger.member(identity.member)
        let former = member?.formerCheckpointKeys.first { height < $0.until }
        let named = former?.key ?? member.map { [UInt8]($0.description_p.checkpointKey) }
        let keys = identity.keys.signingKeys(.checkpoint)
        for key in keys {
            let publicKey = try key.publicKey().bytes
            if publicKey == named { return (key, publicKey) }
        }
        // Not on the ledger yet, as while a new member catches up.
        let key = SigningKey.ed25519(identity.keys.checkpoint)
        return (key, try key.publicKey().bytes)
    }
}

extension LedgerEngine {
    /// Signs this node's submissions and its statements to other nodes. A private channel learns of
    /// a rotation after `main`, so there it is the newest key that the channel knows.
    package var stampKey: SigningKey {
        guard creator != nil else { return keys.stamp }
        return FailureLog.attempt("reading this node's keys") { try keys.stamp(ofBlock: .max) }
            ?? keys.stamp
    }

    /// The node that orders this ledger, unless etcd does.
    package var leader: Identifier? {
        creator ?? replacement.flatMap { Identifier($0.node) } ?? keys.identity.leader
    }

    /// Whether that is this one.
    package var isLeader: Bool {
        replacement.map { Identifier($0.node) == node } ?? keys.identity.isLeader(creator: creator)
    }

    /// The newest known replacement of the founder's node as the orderer.
    package var replacement: WireOrdererState? {
        let applied = FailureLog.attempt("reading which node orders") {
            try OrdererReplacement.newest(state.overlay)
        }
        guard let told = holding.replacement.withLock({ $0 }), told.since > applied?.since ?? 0
        else { return applied }
        return told
    }

    /// Follows a replacement before the block with its decision has arrived.
    package func expect(_ replacement: WireOrdererState) {
        holding.replacement.withLock { $0 = replacement }
        reconfigurations.step()
    }
}
