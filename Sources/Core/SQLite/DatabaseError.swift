import CSQLite

/// An error of SQLite. It never contains a bound value, so it may be logged.
package struct DatabaseError: Error, CustomStringConvertible {
    /// The extended result code.
    package let code: Int32
    package let message: String
    private let sql: String?

    /// - Parameter message: `nil` for SQLite's fixed text of the code.
    package init(code: Int32, message: String? = nil, sql: String? = nil) {
        self.code = code
        self.message = message ?? String(cString: sqlite3_errstr(code))
        self.sql = sql
    }

    /// With the connection's detailed message. Only for statements without bound values.
    init(code: Int32, of database: OpaquePointer?, sql: String) {
        self.init(code: code, message: String(cString: sqlite3_errmsg(database)), sql: sql)
    }

    /// Throws unless a result code is `SQLITE_OK`.
    package static func check(_ code: Int32) throws {
        guard code == SQLITE_OK else { throw DatabaseError(code: code) }
    }

    /// Whether a row broke a constraint, such as a unique key.
    package var isConstraintViolation: Bool { code & 0xFF == SQLITE_CONSTRAINT }

    package var description: String {
        "SQLite error \(code & 0xFF): \(message)" + (sql.map { " - while executing `\($0)`" } ?? "")
    }
}
