package import LedgerCore
import SQLite

/// Positions name resources in a caller's saved state, and say nothing once those are erased.
extension Index {
    /// A number that grows whenever a version is added.
    package var lastWrite: Int64 {
        get throws { try look { try $0.integer("SELECT max(number) FROM transactions") ?? 0 } }
    }

    /// A record's position in the order of creation.
    package func position(of record: Identifier) throws -> Int64? {
        try look { db in
            try lookUp(IndexRow.byRecord, record: record, db) { $0.integer(IndexRow.idColumn) }
        }
    }

    /// The `IndexQuery.cursor` that follows a record in the order of creation; `nil` if the record
    /// is unknown.
    package func cursor(after record: Identifier) throws -> String? {
        try position(of: record).map {
            try cursors.text(IndexCursor(sort: .creation, lastUpdatedMs: 0, resource: $0))
        }
    }

    /// The record at a position. That of an erased record may be given to a new one.
    package func record(at position: Int64) throws -> Identifier? {
        try look { db in
            try db.all("SELECT record FROM resources WHERE id = ?", [.integer(position)]) {
                $0.identifier(0)
            }.compactMap(\.self).first
        }
    }
}
