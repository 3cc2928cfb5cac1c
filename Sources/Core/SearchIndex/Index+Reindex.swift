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
            try positioned(
                "NOT INDEXED WHERE r.id BETWEEN ? AND ? AND r.type IN (\(numbers(of: types, db)))",
                [.integer(positions.lowerBound), .integer(positions.upperBound)], limit: limit, db)
        }
    }

    /// The first resources after a position that have a token without a system.
    package func rows(
        withToken code: String, of parameter: String, types: Set<String>?, after position: Int64,
        limit: Int
    ) throws -> [PositionedRow] {
        try read { db in
            let tokens = try tokens(of: parameter, types: types, db)
            return try positioned(
                "WHERE r.id IN (SELECT resource \(tokens) AND code = ? AND resource > ?)",
                [.text(code), .integer(position)], limit: limit, db)
        }
    }

    /// How many resources have a token without a system.
    package func count(withToken code: String, of parameter: String) throws -> Int {
        try read { db in
            let tokens = try tokens(of: parameter, types: nil, db)
            return Int(try db.integer("SELECT count(*) \(tokens) AND code = ?", [.text(code)]) ?? 0)
        }
    }

    /// All tokens without a system of one parameter, in the order of their resources' creation.
    package func tokens(of parameter: String, type: String) throws -> [String] {
        try read { db in
            try db.texts(
                "SELECT code \(tokens(of: parameter, types: [type], db)) ORDER BY resource")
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
            let newest = try db.statement(IndexRow.byRecord)
            let unchanged = try rows.filter { reindexed in
                let row = reindexed.row
                return try newest.first([.blob(row.record.bytes)]) {
                    try IndexRow($0, type: row.type)
                } == row
            }
            var writer = try IndexWriter(db, names)
            try writer.replace(unchanged)
            let set = "INSERT OR REPLACE INTO meta (key, value) VALUES (?, ?)"
            try db.run(set, [.text("app." + meta.key), .blob(meta.value)])
            if completesReading {
                try db.run(set, [.text("reading"), .integer(IndexSchema.reading)])
            }
        }
    }

    private func positioned(
        _ condition: String, _ values: [SQLValue], limit: Int, _ db: Database
    ) throws -> [PositionedRow] {
        try db.all(IndexRow.select + condition + " ORDER BY r.id LIMIT \(limit)", values) {
            PositionedRow(position: $0.integer(IndexRow.idColumn), row: try resource($0, db))
        }
    }

    private func tokens(of parameter: String, types: Set<String>?, _ db: Database) throws -> String
    {
        let parameter = try names.number(.parameter, parameter, db) ?? IndexNames.none
        return """
            FROM tokens WHERE type IN (\(try numbers(of: types, db)))
                AND parameter = \(parameter) AND system = \(IndexNames.none)
            """
    }

    /// The right side of an SQL `IN`.
    private func numbers(of types: Set<String>?, _ db: Database) throws -> String {
        guard let types else {
            return "SELECT id FROM names WHERE kind = \(IndexNames.Kind.type.rawValue)"
        }
        return try types.compactMap { try names.number(.type, $0, db) }.map { String($0) }
            .joined(separator: ", ")
    }
}
