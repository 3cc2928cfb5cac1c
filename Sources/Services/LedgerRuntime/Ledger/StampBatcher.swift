package import LedgerCore
import Synchronization

/// Signs on behalf of authors, with one signature for all the intents that are ready together.
///
/// A group commit of the vault resumes its writers at once. Each adds its intent and yields, and
/// the first to run again signs the Merkle root of them all. Nobody waits for a timer, and a lone
/// intent gets a plain stamp.
package final class StampBatcher: Sendable {
    /// Intents under one signature: each doubling adds 32 bytes to every transaction.
    static let intentsMax = 64

    private final class Batch: Sendable {
        let stamps = Mutex<[EStamp]?>(nil)
        let intents = Mutex<[Digest]>([])
    }

    private let open = Mutex(Batch())
    /// Spares the node the verification of its own signatures.
    let recent = RecentSignatures()

    package init() {}

    /// The node's signature on behalf of an intent's author.
    package func stamp(_ intent: Digest, signingWith key: SigningKey) async throws -> EStamp {
        let (batch, index) = open.withLock { open in
            let batch = open
            let count = batch.intents.withLock { intents in
                intents.append(intent)
                return intents.count
            }
            if count == StampBatcher.intentsMax { open = Batch() }
            return (batch, count - 1)
        }
        await Task.yield()
        open.withLock { if $0 === batch { $0 = Batch() } }
        return try batch.stamps.withLock { stamps in
            if let stamps { return stamps[index] }
            let all = try EStamp.batch(
                intents: batch.intents.withLock { $0 }, purpose: .onBehalf, signingWith: key)
            recent.add(LastValidSignature(own: all[index], intent: intent))
            stamps = all
            return all[index]
        }
    }
}
