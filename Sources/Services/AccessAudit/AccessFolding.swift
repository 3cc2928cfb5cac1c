import LedgerCore

/// Hands batches of the journal to the map, many at once.
package struct AccessFolding {
    let map: AccessMap
    /// How many receipts the root on the ledger covers: the map must have had that very root, also
    /// where it is made anew, so that no fold goes beyond it.
    let known: UInt64?
    /// The last batch from before this start. After a crash the ledger may have taken a root that
    /// this node does not know of yet, over any of the batches up to there.
    let begunAt: UInt64
    private var waiting = [AccessJournal.Batch]()
    private var count = 0

    /// Receipts that are taken over at once: bounds the memory.
    private static let receiptsMax = 16_384

    package init(into map: AccessMap, known: UInt64?, begunAt: UInt64 = 0) {
        self.map = map
        self.known = known
        self.begunAt = begunAt
    }

    package mutating func add(_ batch: AccessJournal.Batch) throws {
        waiting.append(batch)
        count += batch.receipts.count
        let newest = batch.receipts.last?.receipt.number ?? 0
        let mayBeTaken = batch.number <= begunAt && known.map { newest > $0 } ?? false
        if count >= AccessFolding.receiptsMax || newest == known || mayBeTaken { try finish() }
    }

    /// Takes over what is left.
    package mutating func finish() throws {
        try map.fold(waiting)
        waiting = []
        count = 0
    }
}
