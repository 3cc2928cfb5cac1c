import Crypto
import Identity
package import LedgerCore
import NodeSupport
import Synchronization

/// Signs checkpoints of the channel's log: as the log (C2SP algorithm 1) and as a member
/// (timestamped cosignature, algorithm 4).
///
/// A checkpoint is made when somebody asks and the log has grown, at most every 100 ms: whoever
/// waits for one that covers a leaf gets it at once. A block that is dated further ahead of this
/// node's clock than the network's bound, as after that was set back, is not cosigned.
package final class CheckpointSigner: Sendable {
    private let keys: OwnKeys
    private let clock: @Sendable () -> UInt64
    package let origin: String
    private let newest = Mutex<(checkpoint: Checkpoint?, atMs: UInt64)>((nil, 0))

    private static let intervalMs: UInt64 = 100

    package init(channel: String, keys: OwnKeys, clock: @escaping @Sendable () -> UInt64) {
        origin = Checkpoint.origin(network: keys.identity.genesis.digest, channel: channel)
        self.keys = keys
        self.clock = clock
    }

    /// The keys that verify this node's newest signatures: as the log, and as a member.
    package var logKey: NoteKey { logKey(publicKey) }
    package var memberKey: NoteKey { memberKey(publicKey) }

    private var publicKey: [UInt8] {
        [UInt8](keys.identity.keys.checkpoint.publicKey.rawRepresentation)
    }

    private func logKey(_ publicKey: [UInt8]) -> NoteKey {
        NoteKey(name: origin, algorithm: .ed25519, publicKey: publicKey)
    }

    private func memberKey(_ publicKey: [UInt8]) -> NoteKey {
        NoteKey(
            name: "\(origin)/\(keys.identity.member)", algorithm: .cosignature,
            publicKey: publicKey)
    }

    /// The newest checkpoint for `tree`. It is signed anew if the last one is old enough, and
    /// either the log has grown or the member's missing cosignature can now be added.
    ///
    /// - Parameters:
    ///   - height: of the log's newest block.
    ///   - isTimely: whether this member vouches for that block's time.
    package func checkpoint(
        of tree: LogTree, height: UInt64, isTimely: Bool
    ) throws -> Checkpoint {
        let now = clock()
        return try newest.withLock { newest in
            if let last = newest.checkpoint {
                let isWhole = last.signatures.count > 1 || !isTimely
                if last.size == tree.size, isWhole { return last }
                if now &- newest.atMs < CheckpointSigner.intervalMs { return last }
            }
            var checkpoint = Checkpoint(origin: origin, size: tree.size, root: tree.root)
            checkpoint.signatures = try sign(checkpoint, height: height, isTimely: isTimely)
                .map(\.signature)
            newest = (checkpoint, now)
            return checkpoint
        }
    }

    /// Signs a checkpoint as the log and, if it is timely, as the member. Each signature comes with
    /// its time in seconds since 1970.
    package func sign(
        _ checkpoint: Checkpoint, height: UInt64, isTimely: Bool
    ) throws -> [(signature: NoteSignature, seconds: UInt64)] {
        let (key, publicKey) = try keys.checkpoint(afterBlock: height)
        let log = try logKey(publicKey).sign(checkpoint, timeSeconds: 0, with: key)
        guard isTimely else { return [(log, 0)] }
        let seconds = clock() / 1000
        let member = try memberKey(publicKey).sign(checkpoint, timeSeconds: seconds, with: key)
        return [(log, 0), (member, seconds)]
    }

    /// Whether a time is not further ahead of this node's clock than the bound.
    package func isTimely(_ timeMs: UInt64, driftMaxMs: UInt64) -> Bool {
        let (latest, overflow) = clock().addingReportingOverflow(driftMaxMs)
        return overflow || timeMs <= latest
    }

    /// How far a time is ahead of this node's clock.
    package func aheadMs(_ timeMs: UInt64) -> UInt64 { timeMs - min(timeMs, clock()) }

    /// This member's cosignature on a checkpoint that this node found to be its own log's.
    ///
    /// - Parameter height: of the newest block in it.
    package func cosign(_ checkpoint: Checkpoint, height: UInt64) throws -> NoteSignature {
        let (key, publicKey) = try keys.checkpoint(afterBlock: height)
        return try memberKey(publicKey).sign(checkpoint, timeSeconds: clock() / 1000, with: key)
    }

    /// This member's cosignature on a checkpoint of another log.
    package func witness(_ checkpoint: Checkpoint) throws -> NoteSignature {
        try memberKey.sign(
            checkpoint, timeSeconds: clock() / 1000, with: .ed25519(keys.identity.keys.checkpoint))
    }
}
