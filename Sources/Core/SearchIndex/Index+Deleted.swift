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

    /// The records of a type that were updated or deleted in a period, in the order of creation.
    ///
    /// - Parameter periodMs: in ms since 1970.
    package func revised(type: String, in periodMs: ClosedRange<Int64>) throws -> [IndexRow] {
        try read { db in
            guard let number = try names.number(.type, type, db) else { return [] }
            // The unary `+` keeps SQLite from walking all resources of the type.
            return try db.all(
                IndexRow.select + """
                    WHERE +r.type = ?1 AND r.id IN (
                        SELECT id FROM resources
                        WHERE type = ?1 AND deleted IN (0, 1) AND version > 1
                            AND last_updated BETWEEN ?2 AND ?3
                        UNION ALL SELECT resource FROM earlier_versions
                        WHERE version > 1 AND last_updated BETWEEN ?2 AND ?3)
                    ORDER BY r.id
                    """,
                [.integer(number), .integer(periodMs.lowerBound), .integer(periodMs.upperBound)]
            ) { try IndexRow($0, type: type) }
        }
    }
}
