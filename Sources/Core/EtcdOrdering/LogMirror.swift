import Etcd
import LedgerCore
import Ordering

/// A node's view of etcd's log and queue, and the batch that it would cut next.
///
/// The last appender cuts the next batch at once, and other nodes only after a delay. That avoids
/// competing requests; safety rests on the compare-and-swap alone.
struct LogMirror: Sendable {
    private(set) var position: LogPosition
    /// The revision up to which changes were seen.
    var revision: Int64
    /// Submissions without a batch, the oldest first.
    private var queue: [EtcdEntry] = []
    private var seals: SealSchedule
    /// When the current wait for a batch began.
    private var waitingSince = ContinuousClock.now

    /// A few transactions. Every member computes each root before cosigning, so roots are batched
    /// sooner than with local ordering.
    private static let sealAtOnceBytesMax = 4 << 10

    init(position: LogPosition, revision: Int64, isSealed: Bool, nowMs: UInt64) {
        self.position = position
        self.revision = revision
        seals = SealSchedule(lastSealedMs: nowMs, lastBatchSealed: isSealed)
    }

    mutating func enqueue(_ entry: EtcdEntry) {
        // No node queues a larger one, and no batch could hold it.
        guard entry.value.count + entry.key.utf8.count <= EtcdLog.batchBytesMax,
            !queue.contains(where: { $0.key == entry.key })
        else { return }
        if queue.isEmpty { waitingSince = .now }
        queue.append(entry)
    }

    mutating func dequeue(_ key: String) { queue.removeAll { $0.key == key } }

    mutating func append(_ logged: LoggedBatch, nowMs: UInt64) {
        position = logged.position
        seals.note(logged.ordered, nowMs: nowMs)
        waitingSince = .now
    }

    /// How long until a node that waits for `patience` cuts a batch; `nil` if none is needed.
    func delay(patience: Duration, nowMs: UInt64) -> Duration? {
        guard queue.isEmpty else { return waitingSince + patience - .now }
        guard seals.emptyBatchDueMs(nowMs: nowMs) != nil else { return nil }
        return waitingSince + .milliseconds(SealRule.intervalMs) + patience - .now
    }

    /// The next batch, and the keys of its submissions.
    func cut(nowMs: UInt64, timeMs: UInt64) -> (batch: LoggedBatch, keys: [String]) {
        var bytes = 0
        let taken = queue.prefix(EtcdLog.batchEntriesMax).prefix { entry in
            bytes += entry.value.count + entry.key.utf8.count
            return bytes <= EtcdLog.batchBytesMax
        }
        return (batch(taken.map(\.value), nowMs: nowMs, timeMs: timeMs), taken.map(\.key))
    }

    var isQueueEmpty: Bool { queue.isEmpty }

    /// The next batch, if it holds these submissions.
    func batch(_ entries: [[UInt8]], nowMs: UInt64, timeMs: UInt64) -> LoggedBatch {
        let mark = seals.mark(for: entries, nowMs: nowMs, atOnceBytesMax: Self.sealAtOnceBytesMax)
        let seal = Batch.Seal(rawValue: mark.rawValue) ?? .none
        return LoggedBatch(Batch(timeMs: timeMs, seal: seal, submissions: entries), after: position)
    }
}

extension LoggedBatch {
    /// The batch in the form that the ledger consumes.
    var ordered: OrderedBatch {
        OrderedBatch(
            height: position.height, timeMs: batch.timeMs,
            seal: SealMark(rawValue: batch.seal.rawValue) ?? .none, entries: batch.submissions,
            isDecided: true)
    }
}
