import SQLite

extension Index {
    /// A page of the records of a type that were deleted after a time, in the order of creation.
    ///
    /// - Parameter position: `next` of the page before; 0 for the first. It must not leave the
    ///   node, because it tells how many records there are.
    package func deleted(
        type: String, afterMs: Int64, from position: Int64, limit: Int
    ) throws -> (rows: [IndexRow], next: Int64?) {
        try read { db in
            guard let number = try names.number(.type, type, db) else { return ([], nil) }
            let rows = try db.all(
                IndexRow.select + """
                    INDEXED BY resources_in_order
                    WHERE r.type = ? AND r.deleted = 1 AND r.id > ? AND r.last_updated > ?
                    ORDER BY r.id LIMIT ?
                    """, [.integer(number), .integer(position), .integer(afterMs), .int(limit)]
            ) { (id: $0.integer(IndexRow.idColumn), row: try IndexRow($0, type: type)) }
            return (rows.map(\.row), rows.count < limit ? nil : rows.last?.id)
        }
    }
}
