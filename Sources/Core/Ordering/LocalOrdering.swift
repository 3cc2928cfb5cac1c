/// Ordering in one process: entries of one source come out in the order in which they went in, in
/// batches of consecutive heights. Sources take turns, so that nobody waits for all that another
/// one has handed in.
///
/// Contract:
/// - `submit` never waits. An entry it takes is delivered exactly once, unless the process ends
///   before: nothing here is durable, and the submitter MUST NOT acknowledge before the consumer
///   has made the batch durable.
/// - `next` is for one consumer. While it works on a batch the queue fills, and the next batch
///   takes everything queued up to the limits: one sync of the disk per batch, whatever the load.
/// - A batch holds at least one entry, except that one is cut empty, to seal, when the last batch
///   did not seal and nothing has come for `SealRule.intervalMs`.
/// - After `close` nothing is taken in; `next` delivers the rest and then `nil`.
package final class LocalOrdering: OrderingService {
    private let queue: Watched<BatchQueue>
    private let clock: @Sendable () -> UInt64
    private let check: @Sendable ([UInt8]) -> OrderingVerdict

    /// - Parameters:
    ///   - startHeight: the height of the first batch.
    ///   - lastSealedMs: the time of the newest block that sealed; 0 if there is none.
    ///   - lastBatchSealed: whether the newest block sealed; if not, a seal follows once it is
    ///     idle.
    ///   - clock: milliseconds since 1970.
    ///   - check: called once for each submitted entry on the submitter's thread.
    package init(
        startHeight: UInt64, lastSealedMs: UInt64, lastBatchSealed: Bool = true,
        limits: OrderingLimits = OrderingLimits(), clock: @escaping @Sendable () -> UInt64,
        check: @escaping @Sendable ([UInt8]) -> OrderingVerdict
    ) {
        queue = Watched(
            BatchQueue(
                limits: limits, startHeight: startHeight, lastSealedMs: lastSealedMs,
                lastBatchSealed: lastBatchSealed))
        self.clock = clock
        self.check = check
    }

    package var decidesElsewhere: Bool { false }
    package var isConnected: Bool { true }

    package var status: OrderingStatus { queue.withLock { $0.status } }

    /// Queues an entry, or throws without keeping it. The bounds come before the check, so that a
    /// full queue costs nothing.
    package func submit(_ bytes: [UInt8], from source: [UInt8] = []) throws(OrderingError) {
        let full = queue.withLock { $0.problem(admitting: bytes.count, from: source) }
        if let full { throw full }
        if case .refuse(let reason) = check(bytes) { throw .refused(reason: reason) }
        let problem = queue.change { $0.problem(queueing: bytes, from: source) }
        if let problem { throw problem }
    }

    /// The next batch; `nil` after `close()` once all is delivered, or if the task is cancelled.
    package func next() async -> OrderedBatch? {
        while !Task.isCancelled {
            let now = clock()
            switch queue.withLock({ $0.next(nowMs: now) }) {
            case .batch(let batch): return batch
            case .finished: return nil
            case .wait(forMs: nil): await queue.wait { $0.isIdle }
            case .wait(forMs: let ms?): await queue.wait(atMost: .milliseconds(ms)) { $0.isIdle }
            }
        }
        return nil
    }

    package func replay(_ batch: OrderedBatch) { queue.change { $0.replay(batch) } }

    /// Always empty, because every queued entry is delivered.
    package func takeForgotten() -> [[UInt8]] { [] }

    /// Takes nothing in from now on. A second call does nothing.
    package func close() {
        queue.change { $0.close() }
    }

    /// Closes, and gives back what no batch holds yet.
    func drain() -> [[UInt8]] { queue.change { $0.drain() } }
}

extension BatchQueue {
    fileprivate var isIdle: Bool {
        status.queuedEntries == 0 && !status.isClosed && replayed == nil
    }

    fileprivate mutating func problem(
        queueing bytes: [UInt8], from source: [UInt8]
    ) -> OrderingError? {
        do throws(OrderingError) { try submit(bytes, from: source) } catch { return error }
        return nil
    }

    fileprivate func problem(admitting bytes: Int, from source: [UInt8]) -> OrderingError? {
        do throws(OrderingError) { try admits(bytes: bytes, from: source) } catch { return error }
        return nil
    }
}
