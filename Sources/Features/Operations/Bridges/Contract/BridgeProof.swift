package import ChannelsContract
package import Contracts
package import LedgerCore
import SwiftProtobuf

extension WireValidatorSet {
    /// As in a trust file; bounds the signatures that one proof costs.
    private static let membersMax = 1_000

    /// What administrators of two networks compare before they vote.
    package var fingerprint: Digest { .sha256(Wire.encode(self)) }

    var isWellFormed: Bool {
        (1...Self.membersMax).contains(members.count) && keys.count == members.count
            && Set(members.compactMap { Identifier($0) }).count == members.count
            && keys.allSatisfy { $0.count == StampScheme.ed25519.publicKeySize } && quorum.isKnown
    }
}

extension WireBridgeProof {
    /// Messages or receipts in one proof. With the largest, it still fits an intent.
    package static let batchMax = 32

    /// The ids of its entries of one kind, such as `StateKey.bridgeMessage`.
    package func ids(_ key: (Digest) -> StateKey) -> [Digest] {
        entries.compactMap { entry in
            Digest(entry.key.suffix(Digest.size)).flatMap {
                key($0).bytes.elementsEqual(entry.key) ? $0 : nil
            }
        }
    }
}

/// The light client.
extension WireBridgeState {
    /// Advances to a proof's checkpoint and validators, which a quorum of the present ones signed.
    ///
    /// - Returns: its entries; `nil` if its log conflicts with the accepted one, which freezes.
    /// - Throws: `Refusal`.
    mutating func follow(_ proof: WireBridgeProof, at own: Digest) throws -> ProvenEntries? {
        guard proof.entries.count <= WireBridgeProof.batchMax + 1 else { throw Refusal(.malformed) }
        let final = try remote.validators.verify(proof.head, network: id, channel: Execution.main)
        guard !isFrozen else { throw Refusal(.bridgeFrozen) }
        if size > 0, try rootAtAcceptedSize(of: final.checkpoint, proof) != Digest(root) {
            isFrozen = true
            return nil
        }
        // An older state could bring a removed member back.
        guard final.height >= height else { throw Refusal(.proofStale) }
        let entries = try ProvenEntries(proof.entries, root: final.root, height: final.height)
        guard let end = try entries.value(.bridgeEnd(for: own), as: WireBridgeEnd.self),
            end.validators.isWellFormed, end.names.count == end.validators.members.count,
            isConfirmed || end.validators == remote.validators
        else { throw Refusal(.proofInvalid) }
        (remote, height) = (end, final.height)
        (size, root) = (final.checkpoint.size, final.checkpoint.root.bytes.field)
        return entries
    }

    /// The path binds this root to the signed one, so a relay cannot invent a conflict.
    private func rootAtAcceptedSize(of log: Checkpoint, _ proof: WireBridgeProof) throws -> Digest {
        if log.size == size { return log.root }
        guard log.size > size, proof.since.size == size else { throw Refusal(.proofStale) }
        guard let old = Digest(proof.sinceRoot), let path = [Digest](fields: proof.since.path),
            LogConsistency.holds(
                oldSize: size, oldRoot: old, newSize: log.size, newRoot: log.root, path: path)
        else { throw Refusal(.proofInvalid) }
        return old
    }
}
