import SQLite

/// The sizes of the levels of the postings. They affect cost, but neither results nor the format.
struct PostingLimits: Sendable {
    /// Keys in level 0, where each is a row. All of them move on when there are more.
    var recentKeys = 4_096
    /// From so many keys on, a batch skips level 0: rewriting level 1 costs less than their rows.
    var bulkKeys = 512
    /// Keys in level 1, which is rewritten in memory many times between two flushes.
    var firstLevelKeys = 32_768
    /// Each further level holds so many times more. A key is written about half as many times in
    /// each level, and a seek reads one block of each.
    var ratio = 8
    /// The most that fits one page of the table.
    var blockBytes = 3_984
    /// New records that are found without the postings: those of some seconds of an import.
    var recentRecords = 32_768
}

/// Changes the postings within one write transaction.
///
/// New keys enter a small level. A level that has too many passes a slice of them to the next, in
/// key order and beginning where its last slice ended. So each write merges neighbouring blocks,
/// and about as many keys as it added. A removal rewrites the key's block at once, which leaves
/// nothing behind that an erasure would have to wait for.
struct PostingsWriter {
    private let db: Database
    private let limits: PostingLimits
    /// Keys by level.
    private var counts = [Int](repeating: 0, count: Postings.levelsMax)
    /// By level, the last key that it has passed on.
    private var sliceEnds: [Int: [UInt8]] = [:]
    private var changedLevels: Set<Int> = []

    /// After every key: they begin with a small tag.
    private static let end: [UInt8] = [0xFF]

    init(_ db: Database, _ limits: PostingLimits) throws {
        self.db = db
        self.limits = limits
        let rows = try db.rows("SELECT level, count, slice_end FROM levels")
        while let row = try rows.next() {
            guard counts.indices.contains(Int(row.integer(0))) else {
                throw IndexError.malformed(table: "levels", row: row.integer(0))
            }
            counts[Int(row.integer(0))] = Int(row.integer(1))
            sliceEnds[Int(row.integer(0))] = row.bytes(2)
        }
    }

    /// Removes keys, and then adds others, which MUST NOT be there by then.
    mutating func apply(removing removed: KeyList, adding added: KeyList) throws {
        try remove(removed)
        added.sortUniquely()
        if added.count >= limits.bulkKeys {
            try merge(added, into: 1)
        } else if !added.isEmpty {
            let insert = try db.statement("INSERT OR IGNORE INTO recent_keys VALUES (?)")
            for key in added { try insert.run([.blob([UInt8](key))]) }
            count(added.count, in: 0)
        }
        if counts[0] > limits.recentKeys { try merge(takeRecentKeys(), into: 1) }
        var level = 1
        var capacity = limits.firstLevelKeys
        while counts[level] > capacity {
            while counts[level] > capacity {
                try merge(takeSlice(of: level, atLeast: counts[level] - capacity), into: level + 1)
            }
            level += 1
            capacity *= limits.ratio
        }
        for level in changedLevels {
            try db.run(
                "INSERT OR REPLACE INTO levels VALUES (?, ?, ?)",
                [.int(level), .int(counts[level]), .blob(sliceEnds[level] ?? [])])
        }
    }

    private mutating func count(_ change: Int, in level: Int) {
        counts[level] += change
        changedLevels.insert(level)
    }

    private mutating func remove(_ keys: KeyList) throws {
        guard !keys.isEmpty else { return }
        keys.sortUniquely()
        // An erased value must not stay there. The level's next slice then begins at its start.
        for (level, end) in sliceEnds where keys.contains(where: { $0.elementsEqual(end) }) {
            sliceEnds[level] = nil
            changedLevels.insert(level)
        }
        let delete = try db.statement("DELETE FROM recent_keys WHERE key = ?")
        var left = KeyList()
        for key in keys {
            try delete.run([.blob([UInt8](key))])
            let deleted = try db.changedRows
            count(-deleted, in: 0)
            if deleted == 0 { left.append(key) }
        }
        // Each key is in one level, so the large levels are read only for old keys.
        for level in counts.indices.dropFirst() where counts[level] > 0 {
            left = try remove(left, from: level)
        }
    }

    /// Returns those of the sorted keys that the level did not have, in order.
    private mutating func remove(_ keys: KeyList, from level: Int) throws -> KeyList {
        let output = BlockWriter(bytesMax: limits.blockBytes)
        let absent = KeyList()
        var next = 0
        while next < keys.count,
            let stored = try StoredBlock.first(of: level, from: [UInt8](keys[next]), db)
        {
            var removed = 0
            let first = next
            try stored.block.forEach { key in
                while next < keys.count, keys[next].compare(key) < 0 {
                    absent.append(keys[next])
                    next += 1
                }
                guard next < keys.count, keys[next].compare(key) == 0 else {
                    output.append(key)
                    return true
                }
                next += 1
                removed += 1
                return true
            }
            guard next > first else { throw KeyBlock.malformed }
            let blocks = try output.finish()
            guard removed > 0 else { continue }
            try replace([stored], with: blocks, in: level)
            count(-removed, in: level)
        }
        for place in next..<keys.count { absent.append(keys[place]) }
        return absent
    }

    /// Rewrites the blocks that get new keys. Neighbours are cut anew together, which fills them.
    private mutating func merge(_ keys: KeyList, into level: Int) throws {
        let output = BlockWriter(bytesMax: limits.blockBytes)
        var next = 0
        while next < keys.count {
            var run = [StoredBlock]()
            var following =
                try StoredBlock.first(of: level, from: [UInt8](keys[next]), db)
                ?? StoredBlock.last(of: level, below: Self.end, db)
            while let stored = following {
                run.append(stored)
                try stored.block.forEach { key in
                    while next < keys.count, keys[next].compare(key) < 0 {
                        output.append(keys[next])
                        next += 1
                    }
                    output.append(key)
                    return true
                }
                guard next < keys.count else { break }
                following = try StoredBlock.first(of: level, from: stored.block.last + [0], db)
                if following?.block.last.withUnsafeBytes({ $0.compare(keys[next]) < 0 }) == true {
                    break
                }
            }
            // The rest lies behind the level's last block.
            while following == nil, next < keys.count {
                output.append(keys[next])
                next += 1
            }
            try replace(run, with: output.finish(), in: level)
        }
        count(keys.count, in: level)
    }

    /// Keeps the rows of the old blocks, so that their pages are written in place.
    private func replace(_ old: [StoredBlock], with new: [KeyBlock], in level: Int) throws {
        let kept = Set(
            zip(old, new).filter { $0.block.last == $1.last }.map { stored, _ in stored.id })
        for stored in old where !kept.contains(stored.id) {
            try db.run(
                "DELETE FROM fences WHERE level = ? AND last = ?",
                [.int(level), .blob(stored.block.last)])
        }
        for stored in old.dropFirst(new.count) {
            try db.run("DELETE FROM blocks WHERE id = ?", [.integer(stored.id)])
        }
        for (place, block) in new.enumerated() {
            let id: Int64
            if place < old.count {
                id = old[place].id
                try db.run(
                    "UPDATE blocks SET keys = ? WHERE id = ?", [.blob(block.bytes), .integer(id)])
            } else {
                try db.run("INSERT INTO blocks (keys) VALUES (?)", [.blob(block.bytes)])
                id = try db.lastRowID
            }
            guard place >= old.count || !kept.contains(id) else { continue }
            try db.run(
                "INSERT INTO fences VALUES (?, ?, ?)",
                [.int(level), .blob(block.last), .integer(id)])
        }
    }

    private mutating func takeRecentKeys() throws -> KeyList {
        let keys = KeyList()
        let rows = try db.rows("SELECT key FROM recent_keys ORDER BY key")
        while let row = try rows.next() { keys.append(row.buffer(0)) }
        try db.run("DELETE FROM recent_keys")
        count(-counts[0], in: 0)
        return keys
    }

    /// Takes the keys that follow a level's last slice, up to the end of a block. Those before them
    /// stay: they have only just come, and lie too far apart to share blocks in the next level.
    private mutating func takeSlice(of level: Int, atLeast wanted: Int) throws -> KeyList {
        var start = sliceEnds[level, default: []] + [0]
        var following = try StoredBlock.first(of: level, from: start, db)
        if following == nil {
            start = []
            following = try StoredBlock.first(of: level, from: start, db)
        }
        let keys = KeyList()
        let staying = BlockWriter(bytesMax: limits.blockBytes)
        var slice = [StoredBlock]()
        while keys.count < wanted, let stored = following {
            try start.withUnsafeBytes { start in
                _ = try stored.block.forEach { key in
                    if key.compare(start) < 0 { staying.append(key) } else { keys.append(key) }
                    return true
                }
            }
            slice.append(stored)
            following = try StoredBlock.first(of: level, from: stored.block.last + [0], db)
        }
        guard !keys.isEmpty else { throw IndexError.malformed(table: "levels", row: Int64(level)) }
        try replace(slice, with: staying.finish(), in: level)
        sliceEnds[level] = slice.last?.block.last
        count(-keys.count, in: level)
        return keys
    }
}
