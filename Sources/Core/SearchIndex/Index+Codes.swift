package import LedgerCore
import SQLite

extension Index {
    /// The different tokens that resources of a type have for a parameter, whoever may see them.
    package func distinctTokens(
        of parameter: String, type: String
    ) throws -> [(system: String?, code: String)] {
        try read { db in
            guard let parameter = try names.number(.parameter, parameter, db),
                let type = try names.number(.type, type, db)
            else { return [] }
            return try db.all(
                "SELECT DISTINCT system, code FROM tokens WHERE type = ? AND parameter = ?",
                [.integer(type), .integer(parameter)]
            ) { (try names.text(.system, $0.integer(0), db), $0.text(1)) }
        }
    }

    /// A parameter's system-less codes in the byte range `low..<high`, sorted, each with its
    /// record. May be called from an `IndexScope`.
    package func codes(
        from low: String, below high: String, of parameter: String, types: [String]
    ) throws -> [(code: String, record: Identifier)] {
        try look { db in
            guard let parameter = try names.number(.parameter, parameter, db) else { return [] }
            let numbers = try types.compactMap { try names.number(.type, $0, db) }
            let sql = """
                SELECT t.code, r.record FROM tokens t JOIN resources r ON r.id = t.resource
                WHERE t.type IN (\(SQLValue.placeholders(numbers.count))) AND t.parameter = ?
                    AND t.system = \(IndexNames.none) AND t.code >= ? AND t.code < ?
                ORDER BY t.code
                """
            let values = (numbers + [parameter]).map(SQLValue.integer) + [.text(low), .text(high)]
            return try db.all(sql, values) { row -> (code: String, record: Identifier) in
                guard let record = row.identifier(1) else {
                    throw IndexError.malformed(table: "resources", row: 0)
                }
                return (row.text(0), record)
            }
        }
    }
}
