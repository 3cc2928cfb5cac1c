import LedgerCore

/// Folds journal batches into the map, many at a time.
package struct AccessFolding {
    let map: AccessMap
    /// How many events the ledger's root covers. A fold must end exactly there, so that even a
    /// rebuilt map has had that root.
    let known: UInt64?
    /// The last batch before this start. After a crash, the ledger may have a root at any batch up
    /// to there that this node has not seen yet.
    let begunAt: UInt64
    private var waiting = [AccessJournal.Batch]()
    private var count = 0

    /// Most events per fold, to bound memory.
    private static let receiptsMax = 16_384

    package init(into map: AccessMap, known: UInt64?, begunAt: UInt64 = 0) {
        self.map = map
        self.known = known
        self.begunAt = begunAt
    }

    /// Takes the next batch, and folds the waiting ones when they are many or may be committed.
    package mutating func add(_ batch: AccessJournal.Batch) throws {
        waiting.append(batch)
        count += batch.receipts.count
        let newest = batch.receipts.last?.number ?? 0
        let mayBeTaken = batch.number <= begunAt && known.map { newest > $0 } ?? false
        if count >= AccessFolding.receiptsMax || newest == known || mayBeTaken { try finish() }
    }

    /// Folds the remaining batches.
    package mutating func finish() throws {
        try map.fold(waiting)
        waiting = []
        count = 0
    }
}
