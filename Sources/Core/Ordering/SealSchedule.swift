/// Decides which batches seal the state, by `SealRule`, from the batches before.
package struct SealSchedule: Sendable {
    private var lastSealedMs: UInt64
    private var lastBatchMs: UInt64
    /// Whether everything delivered is under a root that is out.
    private var lastBatchSealed: Bool
    /// Bytes delivered since a seal was last made or begun.
    private var unsealedBytes = 0
    /// A seal was begun and its root is not out yet.
    private var hasBegun: Bool

    package init(lastSealedMs: UInt64, lastBatchSealed: Bool) {
        self.lastSealedMs = lastSealedMs
        lastBatchMs = lastSealedMs
        self.lastBatchSealed = lastBatchSealed
        // How much there is, nobody knows any more.
        hasBegun = !lastBatchSealed
    }

    /// In how many milliseconds an empty batch is due, to seal; `nil` if none is needed.
    package func emptyBatchDueMs(nowMs: UInt64) -> UInt64? {
        guard !lastBatchSealed else { return nil }
        return SealRule.intervalMs - min(SealRule.intervalMs, elapsed(since: lastBatchMs, nowMs))
    }

    /// What the next batch asks for, if it holds these entries.
    ///
    /// - Parameter atOnceBytesMax: with more unsealed than this, a seal waits until it is due.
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

    /// A clock that was set back counts as a whole interval: a seal too many does no harm, an hour
    /// without one would.
    private func elapsed(since past: UInt64, _ nowMs: UInt64) -> UInt64 {
        nowMs >= past ? nowMs - past : SealRule.intervalMs
    }
}
