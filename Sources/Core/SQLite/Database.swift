import CSQLite

/// A connection while one thread has exclusive access to it.
package struct Database {
    let connection: DatabaseConnection
    /// `nil` if the connection is closed.
    let pointer: OpaquePointer?

    /// The `sqlite3`, for the C interface. Throws if the connection is closed.
    package var handle: OpaquePointer {
        get throws {
            guard let pointer else {
                throw DatabaseError(code: SQLITE_MISUSE, message: "the database is closed")
            }
            return pointer
        }
    }

    /// The rows that the last INSERT, UPDATE or DELETE changed.
    package var changedRows: Int { get throws { Int(sqlite3_changes(try handle)) } }

    /// The row id that the last successful INSERT gave.
    package var lastRowID: Int64 { get throws { sqlite3_last_insert_rowid(try handle) } }

    /// Runs any number of statements that have no parameters, without caching them.
    package func execute(_ script: String) throws {
        let handle = try handle
        let code = sqlite3_exec(handle, script, nil, nil, nil)
        guard code == SQLITE_OK else { throw DatabaseError(code: code, of: handle, sql: script) }
    }

    /// Prepares a single statement, or takes it from the connection's cache. Keep the result to
    /// save the look-up in a loop.
    package func statement(_ sql: String) throws -> Statement { try connection.statement(sql) }

    /// Runs a statement to its end.
    package func run(_ sql: String, _ values: [SQLValue] = []) throws {
        try statement(sql).run(values)
    }

    /// Reads the first row; `nil` if there is none.
    package func first<Result>(
        _ sql: String, _ values: [SQLValue] = [], read: (Row) throws -> Result
    ) throws -> Result? {
        try statement(sql).first(values, read: read)
    }

    /// Reads every row.
    package func all<Result>(
        _ sql: String, _ values: [SQLValue] = [], read: (Row) throws -> Result
    ) throws -> [Result] {
        let rows = try rows(sql, values)
        var results = [Result]()
        while let row = try rows.next() { results.append(try read(row)) }
        return results
    }

    /// Starts to read rows one by one.
    package func rows(_ sql: String, _ values: [SQLValue] = []) throws -> RowCursor {
        try statement(sql).rows(values)
    }

    /// The first column of the first row; `nil` if there is no row, or it is NULL.
    package func integer(_ sql: String, _ values: [SQLValue] = []) throws -> Int64? {
        try first(sql, values) { $0.isNull(0) ? nil : $0.integer(0) } ?? nil
    }

    /// The first column of every row.
    package func texts(_ sql: String, _ values: [SQLValue] = []) throws -> [String] {
        try all(sql, values) { $0.text(0) }
    }

    /// Commits all that `body` writes, or rolls it back if `body` or the commit throws.
    package func transaction(_ body: () throws -> Void) throws {
        try run("BEGIN IMMEDIATE")
        do {
            try body()
            try run("COMMIT")
        } catch {
            // Some errors, such as a full disk, have rolled back already.
            if sqlite3_get_autocommit(try handle) == 0 { try run("ROLLBACK") }
            throw error
        }
    }
}
