import LedgerCore
import SQLite

/// Writes the tables `earlier_versions` and `transactions` within one write transaction.
///
/// The versions of a bundle share a transaction id, which is a tenth of a resource's row. So it is
/// stored once for neighbouring versions, with their count, and goes with the last of them.
struct VersionWriter {
    private let db: Database
    /// The newest row of `transactions`, and the versions that its count still lacks.
    private var open: (number: Int64, id: Digest, uncounted: Int)?

    init(_ db: Database) { self.db = db }

    /// Counts one more version of a transaction.
    mutating func number(of transaction: Digest) throws -> Int64 {
        if let current = open, current.id == transaction {
            open?.uncounted += 1
            return current.number
        }
        try flush()
        try db.run(
            "INSERT INTO transactions (id, versions) VALUES (?, 1)", [.blob(transaction.bytes)])
        let number = try db.lastRowID
        open = (number, transaction, 0)
        return number
    }

    /// MUST be called before the commit.
    mutating func flush() throws {
        guard let (number, _, uncounted) = open.take(), uncounted > 0 else { return }
        try db.run(
            "UPDATE transactions SET versions = versions + ? WHERE number = ?",
            [.int(uncounted), .integer(number)])
    }

    /// Adds or replaces a version that is not its resource's newest.
    mutating func addEarlier(_ version: IndexableVersion, of resource: Int64) throws {
        let key: [SQLValue] = [.integer(resource), .integer(Int64(clamping: version.version))]
        try release(
            "DELETE FROM earlier_versions WHERE resource = ? AND version = ? \(Self.returning)", key
        )
        try db.run(
            "INSERT INTO earlier_versions VALUES (?, ?, ?, ?, ?, ?, ?)",
            key + [
                .int(Int(version.method.rawValue)), .integer(version.lastUpdatedMs),
                .identifier(version.locator), .integer(Int64(clamping: version.height)),
                .integer(number(of: version.transaction)),
            ])
    }

    /// Keeps the version in a resource's row, before a later one takes its place.
    func supersede(_ resource: Int64) throws {
        try db.run(
            """
            INSERT INTO earlier_versions
            SELECT id, version, method, last_updated, locator, height, transaction_number
            FROM resources WHERE id = ?
            """, [.integer(resource)])
    }

    /// Forgets the version in a resource's row, before it is written again.
    mutating func forgetNewest(of resource: Int64) throws {
        try release("SELECT transaction_number FROM resources WHERE id = ?", [.integer(resource)])
    }

    /// Deletes a resource's row and all its versions.
    mutating func erase(_ resource: Int64) throws {
        let key = [SQLValue.integer(resource)]
        try release("DELETE FROM earlier_versions WHERE resource = ? \(Self.returning)", key)
        try release("DELETE FROM resources WHERE id = ? \(Self.returning)", key)
    }

    private static let returning = "RETURNING transaction_number"

    /// Counts one version less for each transaction number that a statement gives.
    private mutating func release(_ sql: String, _ values: [SQLValue]) throws {
        for number in try db.all(sql, values, read: { SQLValue.integer($0.integer(0)) }) {
            try flush()
            try db.run("UPDATE transactions SET versions = versions - 1 WHERE number = ?", [number])
            try db.run("DELETE FROM transactions WHERE number = ? AND versions = 0", [number])
        }
    }
}
