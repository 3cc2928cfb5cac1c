package import LedgerCore
import Synchronization

/// Signs on behalf of authors, with one signature for all the intents that are ready together.
///
/// A group commit of the vault resumes its writers at once. Each adds its intent and yields, and
/// the first to run again signs the Merkle root of them all. Nobody waits for a timer, and a lone
/// intent gets a plain stamp. The commands of joint commits share a second signature, since the
/// node is their author and a signature has one purpose.
package final class StampBatcher: Sendable {
    /// Intents under one signature: each doubling adds 32 bytes to every transaction.
    static let intentsMax = 64

    private final class Batch: Sendable {
        let writes = Group(.onBehalf)
        let commands = Group(.author)
    }

    /// The intents under one signature.
    private final class Group: Sendable {
        private let purpose: StampPurpose
        private let state = Mutex<(intents: [Digest], stamps: [EStamp]?)>(([], nil))

        init(_ purpose: StampPurpose) { self.purpose = purpose }

        /// Returns the intent's index.
        func add(_ intent: Digest) -> Int {
            state.withLock { state in
                state.intents.append(intent)
                return state.intents.count - 1
            }
        }

        /// The first call signs them all, so no intent may be added after it.
        func stamp(at index: Int, _ key: SigningKey, _ recent: RecentSignatures) throws -> EStamp {
            try state.withLock { state in
                if let stamps = state.stamps { return stamps[index] }
                let all = try EStamp.batch(
                    intents: state.intents, purpose: purpose, signingWith: key)
                recent.add(LastValidSignature(own: all[index], intent: state.intents[index]))
                state.stamps = all
                return all[index]
            }
        }
    }

    private let open = Mutex(Batch())
    /// Spares the node the verification of its own signatures.
    let recent = RecentSignatures()

    package init() {}

    /// The node's signature on behalf of an intent's author, and its own on the command of a
    /// `JointCommit`, if there is one.
    package func stamps(_ intent: Digest, joining command: Digest?, signingWith key: SigningKey)
        async throws -> (onBehalf: EStamp, command: EStamp?)
    {
        let (batch, index, commandIndex) = open.withLock { open in
            let batch = open
            let index = batch.writes.add(intent)
            if index + 1 == StampBatcher.intentsMax { open = Batch() }
            return (batch, index, command.map(batch.commands.add))
        }
        await Task.yield()
        open.withLock { if $0 === batch { $0 = Batch() } }
        return (
            try batch.writes.stamp(at: index, key, recent),
            try commandIndex.map { try batch.commands.stamp(at: $0, key, recent) }
        )
    }
}
