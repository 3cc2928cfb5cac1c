import GRDB
import GRDBSQLite

/// A statement that gives no rows, bound and run through SQLite's own interface. A resource takes a
/// dozen inserts, and GRDB's boxed arguments would cost more than those.
struct RawStatement {
    enum Value {
        case integer(Int64)
        case text(String)
        case blob([UInt8]?)
    }

    private let statement: Statement

    /// SQLite copies what it is given.
    private static let transient = unsafeBitCast(-1, to: sqlite3_destructor_type.self)

    init(_ sql: String, _ db: Database) throws { statement = try db.cachedStatement(sql: sql) }

    func run(_ values: Value...) throws {
        let handle = statement.sqliteStatement
        defer { sqlite3_reset(handle) }
        var (code, place) = (SQLITE_OK, Int32(0))
        for value in values where code == SQLITE_OK {
            place += 1
            switch value {
            case .integer(let number): code = sqlite3_bind_int64(handle, place, number)
            case .text(let text):
                code = sqlite3_bind_text(
                    handle, place, text, Int32(text.utf8.count), Self.transient)
            case .blob(nil): code = sqlite3_bind_null(handle, place)
            case .blob([]): code = sqlite3_bind_zeroblob(handle, place, 0)
            case .blob(let bytes?):
                code = sqlite3_bind_blob(handle, place, bytes, Int32(bytes.count), Self.transient)
            }
        }
        if code == SQLITE_OK { code = sqlite3_step(handle) }
        guard code == SQLITE_DONE else {
            throw DatabaseError(resultCode: ResultCode(rawValue: code), sql: statement.sql)
        }
    }
}
