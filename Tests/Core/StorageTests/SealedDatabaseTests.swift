import Foundation
import SQLite
@testable import SearchIndex
import Testing

/// Databases of other tables behind the index's seal, with a cache so small that SQLite writes
/// pages out in the middle of a transaction.
@Suite struct SealedDatabaseTests {
    private static let rows = 4_000

    private static func open(_ folder: TestFolder) throws -> DatabaseConnection {
        let seal = try PageSeal.derived(from: Index.testKey)
        let connection = try Index.connect(
            to: seal.location(of: "\(folder.path)/\(Index.fileName)"))
        try connection.withDatabase { db throws in
            #expect(try db.texts("PRAGMA journal_mode = WAL") == ["wal"])
            try db.execute(
                "PRAGMA synchronous = NORMAL; PRAGMA cache_size = 10; PRAGMA wal_autocheckpoint = 0"
            )
        }
        return connection
    }

    /// One transaction that comes back to many of its pages.
    private static func fill(_ connection: DatabaseConnection) throws {
        try connection.withDatabase { db in
            try db.execute(
                """
                BEGIN IMMEDIATE;
                CREATE TABLE names (value TEXT);
                CREATE INDEX by_value ON names (value);
                CREATE VIRTUAL TABLE words USING fts5(value);
                WITH RECURSIVE c(i) AS
                    (SELECT 1 UNION ALL SELECT i + 1 FROM c WHERE i < \(rows))
                INSERT INTO names SELECT 'Knownname ' || (i * 7919 % 20011) FROM c;
                INSERT INTO words SELECT value FROM names;
                UPDATE names SET value = value || ' again' WHERE rowid % 3 = 0;
                COMMIT;
                """)
        }
    }

    private static func check(_ connection: DatabaseConnection) throws {
        let found = try connection.withDatabase { db in
            let trees = try db.texts("PRAGMA integrity_check")
            let counts = try [
                "SELECT count(*) FROM names",
                "SELECT count(*) FROM words WHERE words MATCH 'knownname'",
            ].map { try db.integer($0) }
            return (trees, counts)
        }
        #expect(found.0 == ["ok"])
        #expect(found.1 == [Int64(rows), Int64(rows)])
    }

    /// A folder as the process would leave it if it were killed now, and changed by `change`.
    private static func killed(
        _ folder: TestFolder, _ change: (inout Data) -> Void = { _ in }
    ) throws -> TestFolder {
        let copy = TestFolder()
        for (name, var content) in try folder.contents() {
            if name.hasSuffix("-wal") { change(&content) }
            try content.write(to: URL(filePath: "\(copy.path)/\(name)"))
        }
        return copy
    }

    @Test func theLogOfALargeTransactionIsTakenUpAgain() throws {
        let folder = TestFolder()
        let connection = try SealedDatabaseTests.open(folder)
        try SealedDatabaseTests.fill(connection)
        try SealedDatabaseTests.check(connection)
        let killed = try SealedDatabaseTests.killed(folder)
        let again = try SealedDatabaseTests.open(killed)
        try SealedDatabaseTests.check(again)
        try again.withDatabase { try $0.execute("VACUUM") }
        try SealedDatabaseTests.check(again)
    }

    /// What a loss of power did to the log's end costs the last transaction, and nothing before it.
    @Test func aTornLogEndsBeforeTheTear() throws {
        let folder = TestFolder()
        let connection = try SealedDatabaseTests.open(folder)
        try SealedDatabaseTests.fill(connection)
        try connection.withDatabase { try $0.execute("INSERT INTO names VALUES ('last')") }
        let killed = try SealedDatabaseTests.killed(folder)
        let whole = try SealedDatabaseTests.open(killed)
        let count = "SELECT count(*) FROM names"
        #expect(
            try whole.withDatabase { try $0.integer(count) } == Int64(SealedDatabaseTests.rows + 1))
        for tear in [1, 2_000, 4_100] {
            let torn = try SealedDatabaseTests.killed(folder) { log in
                log.replaceSubrange(log.count - tear..<log.count, with: Data(count: tear))
            }
            try SealedDatabaseTests.check(try SealedDatabaseTests.open(torn))
        }
    }

    /// What a sort does not hold in memory lies in a file that has no name any more.
    @Test func temporaryFilesAreSealed() throws {
        let folder = TestFolder()
        let connection = try SealedDatabaseTests.open(folder)
        try SealedDatabaseTests.fill(connection)
        try connection.withDatabase { db in
            let rows = try db.rows(
                "SELECT value || hex(zeroblob(500)) FROM names ORDER BY 1 DESC")
            _ = try rows.next()
            let files = SealedDatabaseTests.temporaryFiles()
            #expect(files.contains { $0.count > 1_000_000 })
            #expect(files.allSatisfy { $0.range(of: Data("Knownname".utf8)) == nil })
            var count = 1
            while try rows.next() != nil { count += 1 }
            #expect(count == SealedDatabaseTests.rows)
        }
    }

    /// SQLite's, of this process: it removes their names as soon as it has opened them.
    private static func temporaryFiles() -> [Data] {
        let open = "/proc/self/fd"
        let names = (try? FileManager.default.contentsOfDirectory(atPath: open)) ?? []
        return names.compactMap { name in
            let path = "\(open)/\(name)"
            guard let place = try? FileManager.default.destinationOfSymbolicLink(atPath: path),
                place.contains("etilqs_")
            else { return nil }
            return try? Data(contentsOf: URL(filePath: path))
        }
    }
}
