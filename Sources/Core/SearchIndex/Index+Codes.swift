import GRDB
package import LedgerCore

extension Index {
    /// The different tokens that resources of a type have for a parameter, whoever may see them.
    package func distinctTokens(
        of parameter: String, type: String
    ) throws -> [(system: String?, code: String)] {
        try read { db in
            guard let parameter = try names.number(.parameter, parameter, db),
                let type = try names.number(.type, type, db)
            else { return [] }
            return try Row.fetchAll(
                db,
                sql: "SELECT DISTINCT system, code FROM tokens WHERE type = ? AND parameter = ?",
                arguments: [type, parameter]
            ).map { (try names.text(.system, $0[0], db), $0[1]) }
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
            let places = Array(repeating: "?", count: numbers.count).joined(separator: ", ")
            let statement = try db.cachedStatement(
                sql: """
                    SELECT t.code, r.record FROM tokens t JOIN resources r ON r.id = t.resource
                    WHERE t.type IN (\(places)) AND t.parameter = ?
                        AND t.system = \(IndexNames.none) AND t.code >= ? AND t.code < ?
                    ORDER BY t.code
                    """)
            var arguments = StatementArguments(numbers)
            arguments += [parameter, low, high]
            return try Row.fetchAll(statement, arguments: arguments).map {
                row -> (code: String, record: Identifier) in
                guard let record = row.identifier(1) else {
                    throw IndexError.malformed(table: "resources", row: 0)
                }
                return (row[0], record)
            }
        }
    }
}
