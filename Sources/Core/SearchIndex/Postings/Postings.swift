import SQLite

/// The keys from `lower` to below `upper` that pass a filter.
struct KeyScan {
    var lower: [UInt8]
    var upper: [UInt8]
    var filter: ((KeyBytes) -> Bool)?

    /// All keys that begin with `prefix`.
    init(_ prefix: PostingKey, where filter: ((KeyBytes) -> Bool)? = nil) {
        lower = prefix.bytes
        upper = prefix.end
        self.filter = filter
    }

    /// Leaves out the keys before `first`.
    mutating func begin(at first: PostingKey) {
        if lower.lexicographicallyPrecedes(first.bytes) { lower = first.bytes }
    }

    /// Leaves out the keys after those that begin with `last`.
    mutating func end(with last: PostingKey) {
        if last.end.lexicographicallyPrecedes(upper) { upper = last.end }
    }
}

/// Reads the postings within one transaction: a sorted set of keys, each of which leads from a
/// value to a resource (docs/design/search-index.md).
///
/// Each key is in exactly one level. Level 0 is the table `recent_keys`, and each other level is a
/// sequence of `KeyBlock`s. So a lookup may stop at its first hit, and a count needs no merging.
final class Postings {
    let db: Database
    /// The levels that have keys, the largest first.
    let levels: [Int]
    /// By level, the last result of `block(of:from:)`. Neighbouring seeks often need it again.
    private var found: [(from: [UInt8], block: KeyBlock?)?]

    /// More than any disk can fill.
    static let levelsMax = 64

    init(_ db: Database) throws {
        self.db = db
        levels = try db.all("SELECT level FROM levels WHERE count > 0 ORDER BY level DESC") {
            guard (0..<Postings.levelsMax).contains(Int($0.integer(0))) else {
                throw IndexError.malformed(table: "levels", row: $0.integer(0))
            }
            return Int($0.integer(0))
        }
        found = Array(repeating: nil, count: (levels.first ?? 0) + 1)
    }

    /// Visits the keys of a scan in no order, until the visitor returns `false`. The visitor may
    /// run other scans.
    ///
    /// - Returns: whether all keys were visited.
    @discardableResult
    func forEach(_ scan: KeyScan, _ visit: (KeyBytes) throws -> Bool) throws -> Bool {
        for level in levels {
            guard level > 0 else { return try recentKeys(scan).allSatisfy(visit) }
            var next = try block(of: level, from: scan.lower)
            while let block = next {
                guard try forEach(scan, in: block, visit) else { return false }
                next = try self.block(of: level, after: block, scan)
            }
        }
        return true
    }

    /// The numbers of the resources that a scan finds, ascending, and each once.
    func resources(_ scans: [KeyScan]) throws -> [Int64] {
        var resources = [Int64]()
        for scan in scans {
            try forEach(scan) { key in
                resources.append(key.resource)
                return true
            }
        }
        return resources.sortedUniquely()
    }

    /// Visits the keys of a scan that lie in one block; `false` if the visitor has stopped.
    @inline(__always)
    func forEach(_ scan: KeyScan, in block: KeyBlock, _ visit: (KeyBytes) throws -> Bool) throws
        -> Bool
    {
        var goesOn = true
        let filter = scan.filter
        try scan.upper.withUnsafeBytes { upper in
            _ = try block.forEach(from: scan.lower) { key in
                guard key.compare(upper) < 0 else { return false }
                if filter?(key) ?? true { goesOn = try visit(key) }
                return goesOn
            }
        }
        return goesOn
    }

    /// The keys of a scan in level 0, in order.
    func recentKeys(_ scan: KeyScan) throws -> KeyList {
        let keys = KeyList()
        let rows = try db.rows(
            "SELECT key FROM recent_keys WHERE key >= ? AND key < ? ORDER BY key",
            [.blob(scan.lower), .blob(scan.upper)])
        while let key = try rows.next()?.buffer(0) {
            if scan.filter?(key) ?? true { keys.append(key) }
        }
        return keys
    }

    /// The first block of a level that has a key from `key` on.
    func block(of level: Int, from key: [UInt8]) throws -> KeyBlock? {
        if let (from, block) = found[level], !key.lexicographicallyPrecedes(from),
            block?.last.lexicographicallyPrecedes(key) != true
        {
            return block
        }
        let block = try StoredBlock.first(of: level, from: key, db)?.block
        found[level] = (key, block)
        return block
    }

    /// The next block of a level, if the scan goes on there.
    func block(of level: Int, after block: KeyBlock, _ scan: KeyScan) throws -> KeyBlock? {
        guard block.last.lexicographicallyPrecedes(scan.upper) else { return nil }
        return try self.block(of: level, from: block.last + [0])
    }
}

/// A block with its row in the table `blocks`.
struct StoredBlock {
    let id: Int64
    let block: KeyBlock

    private static let select = """
        SELECT f.block, b.keys, f.last FROM fences f CROSS JOIN blocks b ON b.id = f.block
        WHERE f.level = ? AND f.last
        """
    private static let selectFirst = select + " >= ? ORDER BY f.last LIMIT 1"
    private static let selectLast = select + " < ? ORDER BY f.last DESC LIMIT 1"

    /// The first block of a level that has a key from `key` on.
    static func first(of level: Int, from key: [UInt8], _ db: Database) throws -> StoredBlock? {
        try db.first(selectFirst, [.int(level), .blob(key)], read: StoredBlock.init)
    }

    /// The last block of a level whose keys are all below `key`.
    static func last(of level: Int, below key: [UInt8], _ db: Database) throws -> StoredBlock? {
        try db.first(selectLast, [.int(level), .blob(key)], read: StoredBlock.init)
    }

    private init(_ row: Row) {
        id = row.integer(0)
        block = KeyBlock(bytes: row.bytes(1), last: row.bytes(2))
    }
}

extension [Int64] {
    func sortedUniquely() -> [Int64] {
        var previous: Int64?
        return sorted().filter { number in
            defer { previous = number }
            return number != previous
        }
    }

    /// For `json_each` in SQL.
    var json: SQLValue { .text("[\(map { String($0) }.joined(separator: ","))]") }
}
