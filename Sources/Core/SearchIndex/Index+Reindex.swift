package import LedgerCore
import SQLite

/// A resource with its position in the order of creation.
package struct PositionedRow: Sendable {
    package let position: Int64
    package let row: IndexRow
}

/// What was computed anew for a resource's newest version.
package struct ReindexedRow: Sendable {
    /// The row as it was before the version's content was read.
    package let row: IndexRow
    package var entries: [SearchEntry]
    package var subject: Identifier?
    package var access: [UInt8]

    /// Subject and access data stay unless they are set.
    package init(_ row: IndexRow, entries: [SearchEntry]) {
        self.row = row
        self.entries = entries
        subject = row.subject
        access = row.access
    }
}

/// Replacing the search entries of existing resources while the index is in use.
extension Index {
    /// The version of the entries that this program writes.
    package static var reading: Int64 { IndexSchema.reading }

    /// The oldest extraction version among the entries; 0 if it was never recorded.
    package var storedReading: Int64 {
        get throws { try number("SELECT value FROM meta WHERE key = 'reading'") }
    }

    /// The position of the newest resource; 0 in an empty index.
    package var lastPosition: Int64 { get throws { try number("SELECT max(id) FROM resources") } }

    private func number(_ sql: String) throws -> Int64 {
        try look { try $0.integer(sql) ?? 0 }
    }

    /// The first resources in a range of positions, deleted ones too.
    ///
    /// - Parameter types: `nil` for all.
    package func rows(
        at positions: ClosedRange<Int64>, types: Set<String>?, limit: Int
    ) throws -> [PositionedRow] {
        try read { db in
            let types = try numbers(of: types, db).map { String($0) }.joined(separator: ", ")
            return try db.all(
                IndexRow.select + """
                    NOT INDEXED WHERE r.id BETWEEN ? AND ? AND r.type IN (\(types))
                    ORDER BY r.id LIMIT ?
                    """,
                [.integer(positions.lowerBound), .integer(positions.upperBound), .int(limit)]
            ) { PositionedRow(position: $0.integer(IndexRow.idColumn), row: try resource($0, db)) }
        }
    }

    /// The first resources after a position that have a token without a system.
    package func rows(
        withToken code: String, of parameter: String, types: Set<String>?, after position: Int64,
        limit: Int
    ) throws -> [PositionedRow] {
        try read { db in
            let ids = try resources(withToken: code, of: parameter, types: types, db)
                .drop { $0 <= position }.prefix(limit)
            return zip(ids, try resources(ids, db)).map(PositionedRow.init)
        }
    }

    /// How many resources have a token without a system.
    package func count(withToken code: String, of parameter: String) throws -> Int {
        try read { try resources(withToken: code, of: parameter, types: nil, $0).count }
    }

    /// All tokens without a system of one parameter, in the order of their resources' creation.
    package func tokens(of parameter: String, type: String) throws -> [String] {
        try read { db in
            var found = [(resource: Int64, code: String)]()
            for all in try tokens(of: parameter, types: [type], db) {
                try Postings(db).forEachSorted(KeyScan(all)) { key in
                    var reader = KeyReader(key, after: all.bytes.count)
                    found.append((key.resource, String(decoding: reader.text(), as: UTF8.self)))
                    return true
                }
            }
            return found.sorted { $0.resource < $1.resource }.map(\.code)
        }
    }

    /// Replaces entries and stores the caller's progress in one transaction. A resource that was
    /// written or erased since its row was read is left alone.
    ///
    /// - Parameter completesReading: whether all entries are of `Index.reading` after this.
    package func reindex(
        _ rows: [ReindexedRow], meta: (key: String, value: [UInt8]), completesReading: Bool = false
    ) throws {
        try write { db in
            let postings = try Postings(db)
            let unchanged = try rows.filter { reindexed in
                let row = reindexed.row
                return try postings.row(IndexRow.byRecord, record: row.record) {
                    try IndexRow($0, type: row.type)
                } == row
            }
            var writer = try IndexWriter(db, self)
            try writer.replace(unchanged)
            let set = "INSERT OR REPLACE INTO meta (key, value) VALUES (?, ?)"
            try db.run(set, [.text("app." + meta.key), .blob(meta.value)])
            if completesReading {
                try db.run(set, [.text("reading"), .integer(IndexSchema.reading)])
            }
        }
    }

    private func resources(
        withToken code: String, of parameter: String, types: Set<String>?, _ db: Database
    ) throws -> [Int64] {
        try Postings(db).resources(
            tokens(of: parameter, types: types, db).map { KeyScan($0.text(code.utf8)) })
    }

    /// The beginnings of a parameter's tokens without a system, for each type that has any.
    private func tokens(of parameter: String, types: Set<String>?, _ db: Database) throws
        -> [PostingKey]
    {
        guard let parameter = try names.number(.parameter, parameter, db) else { return [] }
        return try db.all(
            """
            SELECT type FROM token_systems
            WHERE type IN (SELECT value FROM json_each(?)) AND parameter = ? AND system = ?
            """, [numbers(of: types, db).json, .integer(parameter), .integer(IndexNames.none)]
        ) { PostingKey(.token, $0.integer(0), parameter, IndexNames.none) }
    }

    private func numbers(of types: Set<String>?, _ db: Database) throws -> [Int64] {
        try types?.compactMap { try names.number(.type, $0, db) }
            ?? db.all("SELECT id FROM names WHERE kind = \(IndexNames.Kind.type.rawValue)") {
                $0.integer(0)
            }
    }
}
