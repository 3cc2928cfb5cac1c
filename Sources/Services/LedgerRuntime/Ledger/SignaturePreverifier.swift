package import LedgerCore
import NodeSupport
package import Ordering
import Synchronization

/// An ordered batch, decoded and with its signatures verified as far as possible before execution.
struct PreparedBatch: Sendable {
    let ordered: OrderedBatch
    /// In the batch's order.
    let entries: [Entry]

    enum Entry: Sendable {
        /// This node's own submission, already verified.
        case own
        case decoded(Submission, CheckedStamps)
        /// Not a valid submission.
        case malformed
    }
}

/// Verifies the signatures in other nodes' submissions and batches, on all cores, while earlier
/// blocks are applied.
///
/// Contract:
/// - If this node orders, another node's submission is verified on arrival, and the result is
///   cached until a batch includes it. Beyond `EngineLimit.takenBytes`, it is verified at
///   execution.
/// - Batches come out as they came from the ordering service, each once, in order.
/// - A signature names its key by digest, so an early result stays valid. Whether that key is
///   known, live and the author's is for the contracts to decide at execution.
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

        /// Reserves cache space; `false` if it is full or already has the submission.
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

    /// Verifies the signatures in a submission that is about to be ordered.
    ///
    /// - Parameters:
    ///   - digest: of its bytes.
    ///   - size: its length in bytes.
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

    /// Drops a submission that was not ordered.
    func forget(_ digest: Digest) { taken.withLock { _ = $0.remove(digest) } }

    /// Prepares what comes until the service ends, or `close`.
    func run(
        _ ordering: any OrderingService, state: LedgerState,
        isOwn: @Sendable ([UInt8]) -> Bool
    ) async {
        while let ordered = await ordering.next() {
            await ready.give(await prepare(ordered, state: state, isOwn: isOwn))
        }
        ready.close()
    }

    /// The next batch; `nil` once the service has ended. For one consumer.
    func next() async -> PreparedBatch? { await ready.takeAll()?.first }

    /// Wakes all waiters and accepts no more batches.
    func close() { ready.close() }

    /// Decodes a batch and verifies any unchecked signatures against the applied state's keys.
    func prepare(
        _ ordered: OrderedBatch, state: LedgerState, isOwn: @Sendable ([UInt8]) -> Bool
    ) async -> PreparedBatch {
        var entries = [PreparedBatch.Entry]()
        for bytes in ordered.entries {
            if isOwn(bytes) {
                entries.append(.own)
                continue
            }
            let digest = Digest.sha256(bytes)
            if let known = taken.withLock({ $0.remove(digest) }) {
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
    /// Queues another node's submission for ordering; that node's signature is already verified.
    ///
    /// - Parameters:
    ///   - bytes: the submission's.
    ///   - member: the submitting node's member.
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
