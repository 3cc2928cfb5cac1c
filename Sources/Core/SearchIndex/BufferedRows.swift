import SQLite

/// Rows on their way into a search table. One statement for many rows opens the table once.
struct BufferedRows {
    private static let columns = 5
    private static let rowsAtOnce = 16

    private let one: Statement
    private let many: Statement
    private var values: [SQLValue] = []

    private static let row = "(\(SQLValue.placeholders(columns)))"
    private static let rows = repeatElement(row, count: rowsAtOnce).joined(separator: ",")

    init(_ table: String, _ db: Database) throws {
        one = try db.statement("INSERT OR IGNORE INTO \(table) VALUES \(Self.row)")
        many = try db.statement("INSERT OR IGNORE INTO \(table) VALUES \(Self.rows)")
    }

    mutating func add(_ row: [SQLValue]) throws {
        values += row
        guard values.count == Self.columns * Self.rowsAtOnce else { return }
        try many.run(values)
        values.removeAll(keepingCapacity: true)
    }

    /// Inserts the remaining rows. Call it before the table is read or deleted from.
    mutating func flush() throws {
        for start in stride(from: 0, to: values.count, by: Self.columns) {
            try one.run(Array(values[start..<start + Self.columns]))
        }
        values.removeAll(keepingCapacity: true)
    }
}
