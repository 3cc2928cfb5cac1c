import LedgerCore
import SQLite

/// Applies one batch inside one write transaction. Its statements are prepared once a connection.
struct IndexWriter {
    let db: Database
    private var names: IndexNames.Pending
    private var nextResource: Int64
    private var knownSystems: Set<SIMD3<Int64>> = []
    /// Systems that lost a token, perhaps their last one.
    private var leftSystems: Set<SIMD3<Int64>> = []

    private let lookup: Statement
    private let into: (resources: Statement, versions: Statement, systems: Statement)
    private var rows:
        (tokens: BufferedRows, strings: BufferedRows, dates: BufferedRows, refs: BufferedRows)

    init(_ db: Database, _ names: IndexNames) throws {
        rows = try (
            .init("tokens", db), .init("strings", db), .init("dates", db), .init("refs", db)
        )
        into = try (
            db.statement("INSERT INTO resources VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"),
            db.statement("INSERT OR REPLACE INTO versions VALUES (?, ?, ?, ?, ?, ?, ?)"),
            db.statement("INSERT OR IGNORE INTO token_systems VALUES (?, ?, ?)")
        )
        self.db = db
        self.names = IndexNames.Pending(names)
        lookup = try db.statement(
            "SELECT id, type, version, entries FROM resources WHERE record = ?")
        let last = try db.integer("SELECT max(id) FROM resources")
        nextResource = (last ?? 0) + 1
    }

    mutating func apply(_ batch: IndexBatch) throws {
        for record in batch.erased { try erase(record) }
        for version in batch.versions { try apply(version) }
        try flush()
        for system in leftSystems { try removeUnused(system) }
        for (key, value) in batch.meta { try set("app." + key, .blob(value)) }
        try set("applied_height", .integer(Int64(clamping: batch.appliedHeight)))
    }

    /// Replaces the search entries of resources without changing their versions.
    mutating func replace(_ rows: [ReindexedRow]) throws {
        for row in rows {
            guard let stored = try stored(row.row.record) else { continue }
            let entries = try pack(row.entries)
            try db.run(
                "UPDATE resources SET subject = ?, access = ?, entries = ? WHERE id = ?",
                [
                    .identifier(row.subject), .blob(row.access), .blob(entries.bytes),
                    .integer(stored.id),
                ])
            try replaceRows(of: stored, with: entries)
        }
        try flush()
        for system in leftSystems { try removeUnused(system) }
    }

    private mutating func flush() throws {
        try rows.tokens.flush()
        try rows.strings.flush()
        try rows.dates.flush()
        try rows.refs.flush()
    }

    /// Unlists a system without tokens, because searches without a system seek in each listed one.
    private func removeUnused(_ system: SIMD3<Int64>) throws {
        let key = "type = ? AND parameter = ? AND system = ?"
        try db.run(
            """
            DELETE FROM token_systems
            WHERE \(key) AND NOT EXISTS (SELECT 1 FROM tokens WHERE \(key))
            """,
            [system.x, system.y, system.z, system.x, system.y, system.z].map(SQLValue.integer))
    }

    private func set(_ key: String, _ value: SQLValue) throws {
        try db.run("INSERT OR REPLACE INTO meta VALUES (?, ?)", [.text(key), value])
    }

    private struct Stored {
        let id: Int64
        let type: Int64
        let version: Int64
        let entries: [UInt8]
    }

    private func stored(_ record: Identifier) throws -> Stored? {
        try lookup.first([.blob(record.bytes)]) {
            Stored(
                id: $0.integer(0), type: $0.integer(1), version: $0.integer(2), entries: $0.bytes(3)
            )
        }
    }

    private mutating func apply(_ version: IndexableVersion) throws {
        let type = try names.number(.type, version.type, db)
        guard let stored = try stored(version.record) else {
            let id = nextResource
            nextResource += 1
            let entries = try pack(version.entries)
            try insert(version, id: id, type: type, entries: entries.bytes)
            try insert(version, resource: id)
            for entry in entries.entries { try insert(entry, type: type, resource: id) }
            return
        }
        guard stored.type == type else {
            throw IndexError.identityConflict(record: version.record)
        }
        try insert(version, resource: stored.id)
        if version.version == 1 {
            // A record that was indexed ahead of its block has the largest height until then.
            try db.run(
                "UPDATE resources SET created_height = ? WHERE id = ? AND created_height = ?",
                [.integer(Int64(clamping: version.height)), .integer(stored.id), .integer(.max)])
        }
        guard Int64(clamping: version.version) >= stored.version else { return }
        let entries = try pack(version.entries)
        try update(version, id: stored.id, entries: entries.bytes)
        try replaceRows(of: stored, with: entries)
    }

    // MARK: Search rows

    private mutating func pack(_ entries: [SearchEntry]) throws -> PackedEntries {
        var packed = PackedEntries(capacity: entries.count)
        for entry in entries { packed.add(try pack(entry)) }
        return packed
    }

    private mutating func pack(_ entry: SearchEntry) throws -> PackedEntry {
        let parameter = try names.number(.parameter, entry.parameter, db)
        switch entry.value {
        case .token(let system, let code):
            let system = try system.map { try names.number(.system, $0, db) } ?? IndexNames.none
            return .token(parameter: parameter, system: system, code: code)
        case .string(let value): return .string(parameter: parameter, value: value)
        case .date(let low, let high, let offsets):
            return .date(parameter: parameter, low: low, high: high, offsets: offsets)
        case .text(let text): return .text(parameter: parameter, text)
        case .group(let entries): return .group(parameter: parameter, PackedGroup.encoded(entries))
        case .reference(let type, let id):
            let type = try type.map { try names.number(.type, $0, db) } ?? IndexNames.none
            return .reference(parameter: parameter, type: type, target: id)
        }
    }

    /// Changes only the rows that differ.
    private mutating func replaceRows(of stored: Stored, with new: PackedEntries) throws {
        let old = try unpack(stored)
        let oldKeys = Set(old.keys)
        let newKeys = Set(new.keys)
        // Two dates that differ in their zones alone share a row.
        var lostDate = false
        for (key, entry) in zip(old.keys, old.entries) where !newKeys.contains(key) {
            if case .date = entry { lostDate = true }
            try delete(entry, type: stored.type, resource: stored.id)
        }
        for (key, entry) in zip(new.keys, new.entries) {
            let isDate = if case .date = entry { true } else { false }
            guard isDate && lostDate || !oldKeys.contains(key) else { continue }
            try insert(entry, type: stored.type, resource: stored.id)
        }
    }

    private func unpack(_ stored: Stored) throws -> PackedEntries {
        var result = PackedEntries(capacity: 32)
        let isWhole = stored.entries.withUnsafeBytes { bytes in
            PackedView.forEach(bytes) { entry in
                guard let view = PackedView(entry) else { return false }
                result.add(PackedEntry(view))
                return true
            }
        }
        guard isWhole, result.bytes.count == stored.entries.count else {
            throw IndexError.malformed(table: "resources", row: stored.id)
        }
        return result
    }

    private mutating func insert(_ entry: PackedEntry, type: Int64, resource: Int64) throws {
        switch entry {
        case .token(let parameter, let system, let code):
            if knownSystems.insert([type, parameter, system]).inserted {
                try into.systems.run([.integer(type), .integer(parameter), .integer(system)])
            }
            try rows.tokens.add([
                .integer(type), .integer(parameter), .integer(system), .text(code),
                .integer(resource),
            ])
        case .string(let parameter, let value):
            try rows.strings.add([
                .integer(type), .integer(parameter), .text(IndexText.fold(value)),
                .integer(resource), .text(value),
            ])
        case .text, .group: break
        case .date(let parameter, let low, let high, _):
            try rows.dates.add([
                .integer(type), .integer(parameter), .integer(low), .integer(high),
                .integer(resource),
            ])
        case .reference(let parameter, let targetType, let target):
            try rows.refs.add([
                .integer(type), .integer(parameter), .text(target), .integer(targetType),
                .integer(resource),
            ])
        }
    }

    private mutating func delete(_ entry: PackedEntry, type: Int64, resource: Int64) throws {
        try flush()
        func delete(from table: String, _ parameter: Int64, _ rest: String, _ values: SQLValue...)
            throws
        {
            let key = "type = ? AND parameter = ? AND resource = ?"
            try db.run(
                "DELETE FROM \(table) WHERE \(key) AND \(rest)",
                [.integer(type), .integer(parameter), .integer(resource)] + values)
        }
        switch entry {
        case .token(let parameter, let system, let code):
            leftSystems.insert([type, parameter, system])
            try delete(
                from: "tokens", parameter, "system = ? AND code = ?", .integer(system), .text(code))
        case .string(let parameter, let value):
            try delete(
                from: "strings", parameter, "folded = ? AND value = ?",
                .text(IndexText.fold(value)), .text(value))
        case .text, .group: break
        case .date(let parameter, let low, let high, _):
            try delete(
                from: "dates", parameter, "low = ? AND high = ?", .integer(low), .integer(high))
        case .reference(let parameter, let targetType, let target):
            try delete(
                from: "refs", parameter, "target = ? AND target_type = ?", .text(target),
                .integer(targetType))
        }
    }

    // MARK: Resources and versions

    private func insert(
        _ version: IndexableVersion, id: Int64, type: Int64, entries: [UInt8]
    ) throws {
        do {
            try insert(version, as: version.fhirId, id: id, type: type, entries: entries)
        } catch let error as DatabaseError where error.isConstraintViolation {
            // Authors choose the ids of what they sign, so an id may be taken. A block must never
            // stop the index: the later record uses its locator as its id.
            try insert(version, as: "\(version.locator)", id: id, type: type, entries: entries)
        }
    }

    private func insert(
        _ version: IndexableVersion, as fhirId: String, id: Int64, type: Int64, entries: [UInt8]
    ) throws {
        try into.resources.run([
            .integer(id), .blob(version.record.bytes), .integer(type), .text(fhirId),
            .integer(Int64(clamping: version.version)), .bool(version.isDeleted),
            .integer(version.lastUpdatedMs), .blob(version.locator.bytes),
            .identifier(version.subject),
            .integer(Int64(clamping: version.height)), .blob(version.access), .blob(entries),
        ])
    }

    /// Updates a resource's row, keeping its original FHIR id.
    private func update(_ version: IndexableVersion, id: Int64, entries: [UInt8]) throws {
        try db.run(
            """
            UPDATE resources SET version = ?, deleted = ?, last_updated = ?, locator = ?,
                subject = ?, access = ?, entries = ? WHERE id = ?
            """,
            [
                .integer(Int64(clamping: version.version)), .bool(version.isDeleted),
                .integer(version.lastUpdatedMs), .blob(version.locator.bytes),
                .identifier(version.subject), .blob(version.access), .blob(entries), .integer(id),
            ])
    }

    private func insert(_ version: IndexableVersion, resource: Int64) throws {
        try into.versions.run([
            .integer(resource), .integer(Int64(clamping: version.version)),
            .integer(Int64(version.method.rawValue)), .integer(version.lastUpdatedMs),
            .blob(version.locator.bytes), .integer(Int64(clamping: version.height)),
            .blob(version.transaction.bytes),
        ])
    }

    private mutating func erase(_ record: Identifier) throws {
        guard let stored = try stored(record) else { return }
        for entry in try unpack(stored).entries {
            try delete(entry, type: stored.type, resource: stored.id)
        }
        try db.run("DELETE FROM versions WHERE resource = ?", [.integer(stored.id)])
        try db.run("DELETE FROM resources WHERE id = ?", [.integer(stored.id)])
    }
}
