import ChannelsContract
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
    /// Messages in one proof, and as many receipts. With the largest, it still fits an intent.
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

extension WireFinalHeader {
    package var unverifiedCheckpoint: Checkpoint? {
        String(validating: checkpoint, as: UTF8.self).flatMap { try? Checkpoint(note: $0) }
    }
}
