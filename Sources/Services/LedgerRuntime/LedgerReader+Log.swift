import ChainStore
package import LedgerCore
import NodeSupport

/// The channel's log, leaf by leaf.
extension LedgerReader {
    /// At most `count` of the log's leaves from `start` on: the digests of accepted transactions,
    /// each block's followed by its header hash.
    ///
    /// - Throws: `NodeError.gone` where one lies before the snapshot that this node began with.
    package func leaves(from start: UInt64, atMost count: Int) throws -> [Digest] {
        var leaves = [Digest]()
        guard let newest = try state.store.head()?.height,
            var height = try self.height(containing: start)
        else { return leaves }
        while leaves.count < count, height <= newest {
            let block = try whole(height)
            let header = try Header(bytes: block.headerBytes)
            let all = try acceptedTransactions(of: block).map(\.digest) + [block.hash]
            guard UInt64(all.count) <= header.logSize + 1 else {
                throw NodeError(
                    .damaged, "block \(height) has more transactions than its header allows")
            }
            let first = header.logSize + 1 - UInt64(all.count)
            let skipped = start > first ? Int(clamping: start - first) : 0
            leaves += all.dropFirst(skipped)
            height += 1
        }
        return Array(leaves.prefix(count))
    }

    /// A block's accepted transactions, in order.
    package func acceptedTransactions(of block: Block) throws -> [UnverifiedTransaction] {
        let refused = Set(block.refusals.map(\.index))
        return try transactions(of: block).enumerated().filter { !refused.contains($0.offset) }
            .map(\.element)
    }

    /// A block's transactions in order, refused ones included.
    package func transactions(of block: Block) throws -> [UnverifiedTransaction] {
        try block.executedSubmissions().flatMap(\.transactions)
    }

    /// The height of the block that a leaf is in; `nil` where the log is not that long.
    package func height(containing leaf: UInt64) throws -> UInt64? {
        // The last block that begins at the leaf or before.
        guard leaf < .max, let height = try height(sealedBySize: leaf + 1),
            let header = try header(height), header.logSize >= leaf
        else { return nil }
        return height
    }

    /// The hashes of a tile as far as a tree of `size` leaves fills it; `nil` where it does not
    /// reach that far.
    package func tile(
        level: UInt8, index: UInt64, width: Int, size: UInt64
    ) throws -> [Digest]? {
        let shift = UInt64(LogTree.tileHeight) * UInt64(level)
        // Hashes of this level in the whole tree; beyond 64 bits there are none.
        let hashes = shift < 64 ? size >> shift : 0
        let (start, overflow) = index.multipliedReportingOverflow(by: UInt64(LogTree.tileWidth))
        guard !overflow, start < hashes, hashes - start >= UInt64(width),
            let tile = try Tiles.read(level, index, from: state.store), tile.count >= width
        else { return nil }
        return Array(tile.prefix(width))
    }
}
