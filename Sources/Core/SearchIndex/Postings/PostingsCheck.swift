import SQLite

/// Checks that seeks find all keys of the postings: that they ascend, and that the tables which
/// lead to them agree with them.
struct PostingsCheck {
    private let db: Database

    init(_ db: Database) { self.db = db }

    /// Empty if all is sound.
    func problems() throws -> [String] {
        var counts = [0: Int(try db.integer("SELECT count(*) FROM recent_keys") ?? 0)]
        var misplaced = 0
        var previous = [UInt8]()
        var blockIds: Set<Int64> = []
        let rows = try db.rows(
            """
            SELECT f.level, f.block, b.keys, f.last FROM fences f
            LEFT JOIN blocks b ON b.id = f.block ORDER BY f.level, f.last
            """)
        while let row = try rows.next() {
            let level = Int(row.integer(0))
            if counts[level] == nil { previous = [] }
            var count = 0
            var ascends = level > 0 && blockIds.insert(row.integer(1)).inserted
            try KeyBlock(bytes: row.bytes(2), last: []).forEach { key in
                ascends = ascends && previous.withUnsafeBytes { $0.compare(key) < 0 }
                previous.replaceSubrange(0..., with: key)
                count += 1
                return true
            }
            counts[level, default: 0] += count
            if !ascends || previous != row.bytes(3) { misplaced += 1 }
        }
        misplaced += abs(Int(try db.integer("SELECT count(*) FROM blocks") ?? 0) - blockIds.count)
        let stated = try db.all("SELECT level, count FROM levels WHERE count <> 0") {
            (Int($0.integer(0)), Int($0.integer(1)))
        }
        guard misplaced == 0 else { return ["\(misplaced) blocks of search keys are out of place"] }
        guard Dictionary(uniqueKeysWithValues: stated) == counts.filter({ $0.value > 0 }) else {
            return ["the levels of search keys have wrong counts"]
        }
        return try unlistedSystems()
    }

    private func unlistedSystems() throws -> [String] {
        var unlisted: Set<SIMD3<Int64>> = []
        var last: SIMD3<Int64>?
        try Postings(db).forEach(KeyScan(PostingKey(.token))) { key in
            var reader = KeyReader(key, after: 1)
            let system = SIMD3(reader.name(), reader.name(), reader.name())
            if system != last { unlisted.insert(system) }
            last = system
            return true
        }
        unlisted.subtract(
            try db.all("SELECT type, parameter, system FROM token_systems") {
                SIMD3($0.integer(0), $0.integer(1), $0.integer(2))
            })
        return unlisted.isEmpty ? [] : ["\(unlisted.count) token systems are not listed"]
    }
}

/// For each resource, the number of its keys in the postings and the sum of their hashes. The keys
/// lie by value, so this compares them with the rows in one pass and without sorting. The hashes
/// are keyed anew in each process, which keeps anyone from choosing keys with equal sums.
struct KeySums {
    private var sums: [Int64: (keys: UInt64, hashes: Int)] = [:]

    init(_ db: Database) throws {
        var all = KeyScan(PostingKey(.token))
        all.lower = []
        all.upper = [0xFF]
        try Postings(db).forEach(all) { key in
            Self.add(key, to: &sums[key.resource, default: (0, 0)])
            return true
        }
    }

    /// Whether a resource has exactly its keys.
    mutating func take(_ resource: KeyedResource) throws -> Bool {
        let keys = KeyList()
        try resource.addKeys(to: keys)
        keys.sortUniquely()
        var expected: (keys: UInt64, hashes: Int) = (0, 0)
        for key in keys { Self.add(key, to: &expected) }
        withExtendedLifetime(keys) {}
        return sums.removeValue(forKey: resource.id) ?? (0, 0) == expected
    }

    var untakenKeys: UInt64 { sums.values.reduce(0) { $0 + $1.keys } }

    private static func add(_ key: KeyBytes, to sum: inout (keys: UInt64, hashes: Int)) {
        var hasher = Hasher()
        hasher.combine(bytes: key)
        sum.keys += 1
        sum.hashes &+= hasher.finalize()
    }
}
