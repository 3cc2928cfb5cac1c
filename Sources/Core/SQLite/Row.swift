import CSQLite

/// The row that a statement is on. Valid until the statement steps again or ends.
///
/// Columns count from 0, and convert by SQLite's rules: NULL reads as 0 or as empty.
package struct Row {
    let handle: OpaquePointer?

    /// Whether a column is NULL.
    package func isNull(_ column: Int) -> Bool {
        sqlite3_column_type(handle, Int32(column)) == SQLITE_NULL
    }

    /// A column as a number.
    package func integer(_ column: Int) -> Int64 { sqlite3_column_int64(handle, Int32(column)) }

    /// A column as text, including any NUL characters.
    package func text(_ column: Int) -> String { String(decoding: buffer(column), as: UTF8.self) }

    /// A copy of a column's bytes.
    package func bytes(_ column: Int) -> [UInt8] { [UInt8](buffer(column)) }

    /// A column's bytes, valid as long as the row.
    package func buffer(_ column: Int) -> UnsafeRawBufferPointer {
        let start = sqlite3_column_blob(handle, Int32(column))
        return .init(start: start, count: Int(sqlite3_column_bytes(handle, Int32(column))))
    }
}
