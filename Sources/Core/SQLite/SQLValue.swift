import CSQLite

/// The value of a statement's parameter.
package enum SQLValue: Sendable {
    case null
    case integer(Int64)
    /// Bound in full, including any NUL characters.
    case text(String)
    /// An empty one is not NULL.
    case blob([UInt8])

    /// A count or a position.
    package static func int(_ number: Int) -> SQLValue { .integer(Int64(number)) }

    /// 1 or 0.
    package static func bool(_ isTrue: Bool) -> SQLValue { .integer(isTrue ? 1 : 0) }

    /// The SQL for a list of parameters: `?,?,?`.
    package static func placeholders(_ count: Int) -> String {
        repeatElement("?", count: count).joined(separator: ",")
    }

    func bind(to statement: OpaquePointer?, at place: Int32) -> Int32 {
        switch self {
        case .null: sqlite3_bind_null(statement, place)
        case .integer(let number): sqlite3_bind_int64(statement, place, number)
        case .text(var text):
            text.withUTF8 { cairn_sqlite_bind_text(statement, place, $0.baseAddress, $0.count) }
        case .blob(let bytes): cairn_sqlite_bind_blob(statement, place, bytes, bytes.count)
        }
    }
}
