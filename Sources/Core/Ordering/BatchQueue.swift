/// The state machine of local ordering: a bounded queue and the rules for cutting batches.
///
/// A pure value: it reads no clock and waits for nothing; the shell (`LocalOrdering`) does.
struct BatchQueue: Sendable {
    private struct Entry {
        let bytes: [UInt8]
        let source: [UInt8]
        /// The entry's position for fair queueing, in bytes that its source sent before it.
        let turn: Int
    }

    /// What one source has in the queue.
    private struct Line {
        var entries = 0
        var bytes = 0
        /// The turn of its next entry.
        var next = 0
    }

    private let limits: OrderingLimits
    /// Sorted by `turn`.
    private var entries: [Entry] = []
    private var lines: [[UInt8]: Line] = [:]
    /// The `turn` of the last entry taken; a new source starts there.
    private var turn = 0
    /// Entries before this index were taken; they are dropped once they are half of the array.
    private var taken = 0
    private var queuedBytes = 0
    private var nextHeight: UInt64
    private var seals: SealSchedule
    private var isClosed = false
    /// A batch that was ordered before a restore, until it is delivered again.
    private(set) var replayed: OrderedBatch?
    private var replayedHeight: UInt64 = 0

    /// What the consumer does next.
    enum Next: Equatable {
        case batch(OrderedBatch)
        /// Wait for an entry or `close`, and ask again after `forMs` if that is given.
        case wait(forMs: UInt64?)
        case finished
    }

    init(limits: OrderingLimits, startHeight: UInt64, lastSealedMs: UInt64, lastBatchSealed: Bool) {
        self.limits = limits.usable
        nextHeight = startHeight
        seals = SealSchedule(lastSealedMs: lastSealedMs, lastBatchSealed: lastBatchSealed)
    }

    private var queuedEntries: Int { entries.count - taken }

    var status: OrderingStatus {
        OrderingStatus(
            queuedEntries: queuedEntries, queuedBytes: queuedBytes, nextHeight: nextHeight,
            isClosed: isClosed)
    }

    /// Whether an entry of that length would be queued now.
    func admits(bytes: Int, from source: [UInt8]) throws(OrderingError) {
        guard !isClosed else { throw .closed }
        guard bytes <= limits.batchBytesMax else { throw .tooLong(bytesMax: limits.batchBytesMax) }
        // Another node's queued entries count twice, so each leaves as much room as it takes.
        let line = source.isEmpty ? Line() : lines[source] ?? Line()
        guard queuedEntries + line.entries < limits.queueEntriesMax,
            queuedBytes + line.bytes + bytes <= limits.queueBytesMax
        else { throw .full(retryAfterMs: BatchQueue.retryAfterMs) }
    }

    /// - Parameter source: identifies the submitting node; empty for this node.
    mutating func submit(_ bytes: [UInt8], from source: [UInt8] = []) throws(OrderingError) {
        try admits(bytes: bytes.count, from: source)
        var line = lines[source] ?? Line(next: turn)
        let entry = Entry(bytes: bytes, source: source, turn: max(line.next, turn))
        let before = entries[taken...].lastIndex { $0.turn <= entry.turn }
        entries.insert(entry, at: before.map { $0 + 1 } ?? taken)
        line.entries += 1
        line.bytes += bytes.count
        line.next = entry.turn + bytes.count
        lines[source] = line
        queuedBytes += bytes.count
    }

    /// An entry leaves the queue.
    private mutating func release(_ entry: Entry) {
        turn = entry.turn
        guard var line = lines[entry.source] else { return }
        line.entries -= 1
        line.bytes -= entry.bytes.count
        lines[entry.source] = line.entries > 0 ? line : nil
    }

    /// Nothing is taken in from now on; what is queued is still delivered.
    mutating func close() { isClosed = true }

    /// Closes the queue and takes out what waits, without making a batch of it.
    mutating func drain() -> [[UInt8]] {
        defer {
            entries = []
            lines = [:]
            taken = 0
            queuedBytes = 0
            isClosed = true
        }
        return entries[taken...].map(\.bytes)
    }

    mutating func replay(_ batch: OrderedBatch) {
        guard batch.height > replayedHeight else { return }
        replayed = batch
        replayedHeight = batch.height
        nextHeight = batch.height + 1
    }

    mutating func next(nowMs: UInt64) -> Next {
        if let batch = replayed.take() { return .batch(batch) }
        if queuedEntries > 0 { return .batch(cut(nowMs: nowMs)) }
        if isClosed { return .finished }
        let dueMs = seals.emptyBatchDueMs(nowMs: nowMs)
        return dueMs == 0 ? .batch(deliver([], nowMs)) : .wait(forMs: dueMs)
    }

    private mutating func cut(nowMs: UInt64) -> OrderedBatch {
        var end = taken
        var bytes = 0
        while end < entries.count, end - taken < limits.batchEntriesMax,
            bytes + entries[end].bytes.count <= limits.batchBytesMax
        {
            bytes += entries[end].bytes.count
            release(entries[end])
            end += 1
        }
        let batch = entries[taken..<end].map(\.bytes)
        queuedBytes -= bytes
        taken = end
        if taken == entries.count || taken > entries.count / 2 {
            entries.removeFirst(taken)
            taken = 0
        }
        return deliver(batch, nowMs)
    }

    private mutating func deliver(_ entries: [[UInt8]], _ nowMs: UInt64) -> OrderedBatch {
        let batch = OrderedBatch(
            height: nextHeight, timeMs: nowMs, seal: seals.mark(for: entries, nowMs: nowMs),
            entries: entries)
        nextHeight += 1
        seals.note(batch, nowMs: nowMs)
        return batch
    }

    /// About the time in which a full queue drains by one batch.
    static let retryAfterMs: UInt64 = 500
}
