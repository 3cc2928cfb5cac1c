/// The state machine of local ordering: a bounded queue and the rules for cutting batches.
///
/// A pure value: it reads no clock and waits for nothing; the shell (`LocalOrdering`) does.
struct BatchQueue: Sendable {
    private struct Entry {
        let bytes: [UInt8]
        let source: [UInt8]
        /// Where it stands: how many bytes of its source come before it.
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
    /// By their turns.
    private var entries: [Entry] = []
    private var lines: [[UInt8]: Line] = [:]
    /// The turn of the entry that was taken last: whoever comes anew begins there.
    private var turn = 0
    /// Entries before this index were taken; they are dropped once they are half of the array.
    private var taken = 0
    private var queuedBytes = 0
    private var nextHeight: UInt64
    private var lastSealedMs: UInt64
    private var lastBatchMs: UInt64
    /// Whether everything delivered is under a root that is out.
    private var lastBatchSealed: Bool
    /// Bytes delivered since a seal was last made or begun.
    private var unsealedBytes = 0
    /// A seal was begun and its root is not out yet.
    private var hasBegun = false
    private var isClosed = false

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
        self.lastSealedMs = lastSealedMs
        lastBatchMs = lastSealedMs
        self.lastBatchSealed = lastBatchSealed
        // How much there is, nobody knows any more.
        hasBegun = !lastBatchSealed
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
        // What others have counts twice: each leaves as much room as it takes.
        let line = source.isEmpty ? Line() : lines[source] ?? Line()
        guard queuedEntries + line.entries < limits.queueEntriesMax,
            queuedBytes + line.bytes + bytes <= limits.queueBytesMax
        else { throw .full(retryAfterMs: BatchQueue.retryAfterMs) }
    }

    /// - Parameter source: whose it is; empty for this node's own.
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

    mutating func next(nowMs: UInt64) -> Next {
        if queuedEntries > 0 { return .batch(cut(nowMs: nowMs)) }
        if isClosed { return .finished }
        if lastBatchSealed { return .wait(forMs: nil) }
        let waited = elapsed(since: lastBatchMs, nowMs)
        guard waited >= SealRule.intervalMs else {
            return .wait(forMs: SealRule.intervalMs - waited)
        }
        return .batch(deliver([], seal: mark(), nowMs))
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
        unsealedBytes += bytes
        let isSmall =
            !hasBegun && batch.count <= SealRule.smallBatchEntriesMax
            && unsealedBytes <= SealRule.smallBytesMax
        let isDue = isSmall || elapsed(since: lastSealedMs, nowMs) >= SealRule.intervalMs
        return deliver(batch, seal: isDue ? mark() : .none, nowMs)
    }

    /// How what was delivered since the last seal is sealed.
    private func mark() -> SealMark { unsealedBytes <= SealRule.smallBytesMax ? .now : .begin }

    private mutating func deliver(
        _ batch: [[UInt8]], seal: SealMark, _ nowMs: UInt64
    ) -> OrderedBatch {
        defer {
            nextHeight += 1
            lastBatchMs = nowMs
            lastBatchSealed = seal == .now
            if seal != .none {
                lastSealedMs = nowMs
                unsealedBytes = 0
                hasBegun = seal == .begin
            }
        }
        return OrderedBatch(height: nextHeight, timeMs: nowMs, seal: seal, entries: batch)
    }

    /// A clock that was set back counts as a whole interval: a seal too many does no harm, an hour
    /// without one would.
    private func elapsed(since past: UInt64, _ nowMs: UInt64) -> UInt64 {
        nowMs >= past ? nowMs - past : SealRule.intervalMs
    }

    /// About the time in which a full queue drains by one batch.
    static let retryAfterMs: UInt64 = 500
}
