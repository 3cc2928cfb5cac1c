package import LedgerCore
import NodeSupport
package import Ordering
import Synchronization

/// An ordered batch, its submissions decoded and their stamps checked as far as they can be before
/// its turn comes.
struct PreparedBatch: Sendable {
    let ordered: OrderedBatch
    /// In the batch's order.
    let entries: [Entry]

    enum Entry: Sendable {
        /// Handed in here: decoded and checked already. The digest of its bytes.
        case own(Digest)
        case decoded(Submission, CheckedStamps)
        /// No submission, whatever it is.
        case malformed
    }
}

/// Checks the stamps of what other nodes hand in or order, on all cores, while earlier blocks are
/// applied.
///
/// Contract:
/// - Where this node orders, another's submission is checked when it is taken, and what was found
///   is kept until a batch holds it. What would exceed `EngineLimit.takenBytes` is checked at its
///   turn.
/// - Batches come out as they came from the ordering service, each once, in order.
/// - A signature is checked against the key that its stamp names by digest, and a key is never
///   another: what holds ahead of its turn holds at its turn. Whether that key is known, live and
///   the author's there is for the contracts to say, at its turn.
/// - Beside the batch that is applied, one waits ready and one is prepared: memory is bounded by
///   three batches and what the ordering service holds.
final class SignaturePreverifier: Sendable {
    private let ready = Handoff<PreparedBatch>(limit: 1)
    private let taken = Mutex(Taken())

    /// Other nodes' submissions that are to be ordered here, by the digest of their bytes.
    private struct Taken {
        var sizes: [Digest: Int] = [:]
        var entries: [Digest: PreparedBatch.Entry] = [:]
        var bytes = 0

        /// Keeps room; `false` where there is none, or it is there already.
        mutating func reserve(_ digest: Digest, bytes size: Int) -> Bool {
            guard sizes[digest] == nil, bytes + size <= EngineLimit.takenBytes else { return false }
            sizes[digest] = size
            bytes += size
            return true
        }

        mutating func remove(_ digest: Digest) -> PreparedBatch.Entry? {
            if let size = sizes.removeValue(forKey: digest) { bytes -= size }
            return entries.removeValue(forKey: digest)
        }
    }

    /// Checks the stamps of a submission that is about to be handed in for ordering.
    ///
    /// - Parameters:
    ///   - digest: of its bytes.
    ///   - size: how many these are.
    func take(
        _ submission: Submission, digest: Digest, bytes size: Int, state: LedgerState
    ) async {
        guard taken.withLock({ $0.reserve(digest, bytes: size) }) else { return }
        let stamps = await CheckedStamps(submission.transactions, state: state)
        taken.withLock { taken in
            // The same bytes may have come twice, and have been ordered meanwhile.
            guard taken.sizes[digest] != nil else { return }
            taken.entries[digest] = .decoded(submission, stamps)
        }
    }

    /// Lets go of one that was not ordered.
    func forget(_ digest: Digest) { taken.withLock { _ = $0.remove(digest) } }

    /// Prepares what comes until the service ends, or `close`.
    func run(
        _ ordering: any OrderingService, state: LedgerState,
        isOwn: @Sendable (Digest) -> Bool
    ) async {
        while let ordered = await ordering.next() {
            await ready.give(await prepare(ordered, state: state, isOwn: isOwn))
        }
        ready.close()
    }

    /// The next batch; `nil` once the service has ended. For one consumer.
    func next() async -> PreparedBatch? { await ready.takeAll()?.first }

    /// Nobody waits any longer, and nothing is taken.
    func close() { ready.close() }

    /// Decodes a batch and checks its stamps against the keys of the applied state, as far as that
    /// has not been done.
    func prepare(
        _ ordered: OrderedBatch, state: LedgerState, isOwn: @Sendable (Digest) -> Bool
    ) async -> PreparedBatch {
        var entries = [PreparedBatch.Entry]()
        for bytes in ordered.entries {
            let digest = Digest.sha256(bytes)
            if isOwn(digest) {
                entries.append(.own(digest))
            } else if let known = taken.withLock({ $0.remove(digest) }) {
                entries.append(known)
            } else if let submission = try? Submission(bytes: bytes) {
                let stamps = await CheckedStamps(submission.transactions, state: state)
                entries.append(.decoded(submission, stamps))
            } else {
                entries.append(.malformed)
            }
        }
        return PreparedBatch(ordered: ordered, entries: entries)
    }
}

extension LedgerEngine {
    /// Takes another node's submission in for ordering; its own stamp holds.
    ///
    /// - Parameters:
    ///   - bytes: the submission's.
    ///   - member: whose node that is.
    package func take(
        _ submission: Submission, _ bytes: [UInt8], from member: Identifier
    ) async throws(OrderingError) {
        let digest = Digest.sha256(bytes)
        await ahead.take(submission, digest: digest, bytes: bytes.count, state: state)
        do throws(OrderingError) {
            try await ordering.submit(bytes, from: member.bytes)
        } catch {
            ahead.forget(digest)
            throw error
        }
    }
}
