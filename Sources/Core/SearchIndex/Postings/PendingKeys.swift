import SQLite

/// The changes of the postings that a write has collected, so that they are merged together.
struct PendingKeys {
    private let db: Database
    private let limits: PostingLimits
    private let added = KeyList()
    private let removed = KeyList()
    private var listedSystems: Set<SIMD3<Int64>> = []
    /// Systems that may have lost their last token.
    private var leftSystems: Set<SIMD3<Int64>> = []

    init(_ db: Database, _ limits: PostingLimits) {
        self.db = db
        self.limits = limits
    }

    mutating func add(_ resource: KeyedResource) throws { try list(resource, in: added) }

    mutating func remove(_ resource: KeyedResource) throws {
        try resource.addKeys(to: removed) { leftSystems.insert($0) }
    }

    /// Changes only the keys that differ. None of `old` may be pending.
    mutating func replace(_ old: KeyedResource, with new: KeyedResource) throws {
        let before = KeyList()
        let after = KeyList()
        var systems: Set<SIMD3<Int64>> = []
        try old.addKeys(to: before) { systems.insert($0) }
        try list(new, in: after) { systems.remove($0) }
        leftSystems.formUnion(systems)
        before.sortUniquely()
        after.sortUniquely()
        var next = 0
        for key in before {
            while next < after.count, after[next].compare(key) < 0 {
                added.append(after[next])
                next += 1
            }
            if next < after.count, after[next].compare(key) == 0 {
                next += 1
            } else {
                removed.append(key)
            }
        }
        for key in after[next...] { added.append(key) }
        withExtendedLifetime((before, after)) {}
    }

    /// Writes the changes, and unlists the systems without tokens: searches without a system seek
    /// in each listed one.
    mutating func flush() throws {
        guard !added.isEmpty || !removed.isEmpty else { return }
        var writer = try PostingsWriter(db, limits)
        try writer.apply(removing: removed, adding: added)
        added.removeAll()
        removed.removeAll()
        guard !leftSystems.isEmpty else { return }
        let postings = try Postings(db)
        for system in leftSystems
        where try postings.first(PostingKey(.token, system.x, system.y, system.z), { $0 }) == nil {
            try db.run(
                "DELETE FROM token_systems WHERE type = ? AND parameter = ? AND system = ?",
                [system.x, system.y, system.z].map(SQLValue.integer))
            listedSystems.remove(system)
        }
        leftSystems = []
    }

    private mutating func list(
        _ resource: KeyedResource, in keys: KeyList, noteSystem: (SIMD3<Int64>) -> Void = { _ in }
    ) throws {
        try resource.addKeys(to: keys) { system in
            noteSystem(system)
            guard listedSystems.insert(system).inserted else { return }
            try db.run(
                "INSERT OR IGNORE INTO token_systems VALUES (?, ?, ?)",
                [system.x, system.y, system.z].map(SQLValue.integer))
        }
    }
}
