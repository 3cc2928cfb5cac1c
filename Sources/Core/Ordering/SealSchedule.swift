/// Decides which batches ask for a state root, following `SealRule`.
package struct SealSchedule: Sendable {
    private var lastSealedMs: UInt64
    private var lastBatchMs: UInt64
    /// Whether a published root covers everything delivered.
    private var lastBatchSealed: Bool
    /// Bytes delivered since a root was last computed or started.
    private var unsealedBytes = 0
    /// Whether a deferred root is not published yet.
    private var hasBegun: Bool

    package init(lastSealedMs: UInt64, lastBatchSealed: Bool) {
        self.lastSealedMs = lastSealedMs
        lastBatchMs = lastSealedMs
        self.lastBatchSealed = lastBatchSealed
        // The size of the backlog is unknown, so assume a deferred root.
        hasBegun = !lastBatchSealed
    }

    /// Milliseconds until an empty batch is due to publish a root; `nil` if none is needed.
    package func emptyBatchDueMs(nowMs: UInt64) -> UInt64? {
        guard !lastBatchSealed else { return nil }
        return SealRule.intervalMs - min(SealRule.intervalMs, elapsed(since: lastBatchMs, nowMs))
    }

    /// Which state root the next batch asks for, given its entries.
    ///
    /// - Parameter atOnceBytesMax: with more bytes since the last root, the root waits until it is
    ///   due.
    package func mark(
        for entries: [[UInt8]], nowMs: UInt64, atOnceBytesMax: Int = SealRule.smallBytesMax
    ) -> SealMark {
        let bytes = entries.reduce(unsealedBytes) { $0 + $1.count }
        let isLight = bytes <= SealRule.smallBytesMax
        let isSmall =
            !hasBegun && entries.count <= SealRule.smallBatchEntriesMax && bytes <= atOnceBytesMax
        let isDue = elapsed(since: lastSealedMs, nowMs) >= SealRule.intervalMs
        guard entries.isEmpty || isSmall || isDue else { return .none }
        return isLight ? .now : .begin
    }

    /// Takes note of a batch that was delivered.
    package mutating func note(_ batch: OrderedBatch, nowMs: UInt64) {
        lastBatchMs = nowMs
        lastBatchSealed = batch.seal == .now
        unsealedBytes = batch.entries.reduce(unsealedBytes) { $0 + $1.count }
        guard batch.seal != .none else { return }
        lastSealedMs = nowMs
        unsealedBytes = 0
        hasBegun = batch.seal == .begin
    }

    /// A clock that was set back counts as a whole interval: an extra root is harmless, an hour
    /// without one is not.
    private func elapsed(since past: UInt64, _ nowMs: UInt64) -> UInt64 {
        nowMs >= past ? nowMs - past : SealRule.intervalMs
    }
}
