import GRDB
import GRDBSQLite
import LedgerCore

/// A statement that is bound and run through SQLite's own interface. GRDB's boxed arguments and
/// columns cost more than an insert or a lookup itself.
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
        defer { sqlite3_reset(statement.sqliteStatement) }
        _ = try step(values)
    }

    /// Reads the first row, which is valid during the call.
    func first<Result>(_ values: Value..., read: (RawRow) throws -> Result) throws -> Result? {
        defer { sqlite3_reset(statement.sqliteStatement) }
        return try step(values) ? read(RawRow(handle: statement.sqliteStatement)) : nil
    }

    /// - Returns: whether there is a row.
    private func step(_ values: [Value]) throws -> Bool {
        let handle = statement.sqliteStatement
        var (code, place) = (SQLITE_OK, Int32(0))
        for value in values where code == SQLITE_OK {
            place += 1
            switch value {
            case .integer(let number): code = sqlite3_bind_int64(handle, place, number)
            case .text(let text):
                code = text.withCString {
                    sqlite3_bind_text(handle, place, $0, Int32(text.utf8.count), Self.transient)
                }
            case .blob(nil): code = sqlite3_bind_null(handle, place)
            case .blob([]): code = sqlite3_bind_zeroblob(handle, place, 0)
            case .blob(let bytes?):
                code = sqlite3_bind_blob(handle, place, bytes, Int32(bytes.count), Self.transient)
            }
        }
        if code == SQLITE_OK { code = sqlite3_step(handle) }
        guard code == SQLITE_DONE || code == SQLITE_ROW else {
            throw DatabaseError(resultCode: ResultCode(rawValue: code), sql: statement.sql)
        }
        return code == SQLITE_ROW
    }
}

/// The row on which a statement stands.
struct RawRow: Columns {
    let handle: OpaquePointer

    /// Valid until the statement moves on.
    func blob(_ column: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(
            start: sqlite3_column_blob(handle, Int32(column)),
            count: Int(sqlite3_column_bytes(handle, Int32(column))))
    }

    func integer(_ column: Int) -> Int64 { sqlite3_column_int64(handle, Int32(column)) }

    func text(_ column: Int) -> String { String(decoding: blob(column), as: UTF8.self) }

    func bytes(_ column: Int) -> [UInt8] { [UInt8](blob(column)) }

    func identifier(_ column: Int) -> Identifier? { Identifier(raw: blob(column)) }
}
