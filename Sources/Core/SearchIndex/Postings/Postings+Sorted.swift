import SQLite

extension Postings {
    /// Visits the keys of a scan in order, until the visitor returns `false`.
    ///
    /// - Returns: whether all keys were visited.
    @discardableResult
    func forEachSorted(
        _ scan: KeyScan, isDescending: Bool = false, _ visit: (KeyBytes) throws -> Bool
    ) throws -> Bool {
        var cursors = try levels.map { try LevelCursor(self, $0, scan, isDescending) }
            .filter { !$0.isAtEnd }
        while !cursors.isEmpty {
            var first = 0
            for place in cursors.indices.dropFirst()
            where (cursors[place].key.compare(cursors[first].key) < 0) != isDescending {
                first = place
            }
            guard try visit(cursors[first].key) else { return false }
            try cursors[first].advance()
            if cursors[first].isAtEnd { cursors.remove(at: first) }
        }
        return true
    }
}

/// The keys of a scan in one level, decoded a block at a time.
private final class LevelCursor {
    private let postings: Postings
    private let level: Int
    private let scan: KeyScan
    private let isDescending: Bool
    private let keys: KeyList
    private var taken = 0
    /// The block that `keys` are from; `nil` if no other follows.
    private var block: KeyBlock?

    init(_ postings: Postings, _ level: Int, _ scan: KeyScan, _ isDescending: Bool) throws {
        self.postings = postings
        self.level = level
        self.scan = scan
        self.isDescending = isDescending
        keys = level == 0 ? try postings.recentKeys(scan) : KeyList()
        guard level > 0 else { return }
        let first = try postings.block(of: level, from: isDescending ? scan.upper : scan.lower)
        try load(from: first ?? (isDescending ? block(below: scan.upper) : nil))
    }

    var isAtEnd: Bool { taken == keys.count }

    var key: KeyBytes { keys[isDescending ? keys.count - 1 - taken : taken] }

    func advance() throws {
        taken += 1
        if isAtEnd, let block { try load(from: following(block)) }
    }

    /// Decodes the first block from `first` on that has keys of the scan.
    private func load(from first: KeyBlock?) throws {
        keys.removeAll()
        taken = 0
        block = first
        while let current = block {
            _ = try postings.forEach(scan, in: current) { key in
                keys.append(key)
                return true
            }
            guard keys.isEmpty else { return }
            block = try following(current)
        }
    }

    private func following(_ block: KeyBlock) throws -> KeyBlock? {
        try isDescending
            ? self.block(below: block.last) : postings.block(of: level, after: block, scan)
    }

    private func block(below key: [UInt8]) throws -> KeyBlock? {
        let block = try StoredBlock.last(of: level, below: key, postings.db)?.block
        return block?.last.lexicographicallyPrecedes(scan.lower) == false ? block : nil
    }
}
