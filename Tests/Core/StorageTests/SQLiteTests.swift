import CSQLite
import Foundation
@testable import SQLite
import Synchronization
import Testing

@Suite struct SQLiteTests {
    private static let table = "CREATE TABLE t (n INTEGER UNIQUE); INSERT INTO t VALUES (1), (2)"

    /// Runs `body` on a database in memory with `table`.
    private func withDatabase(_ body: (Database) throws -> Void) throws {
        try DatabaseConnection(path: ":memory:") { try $0.execute(Self.table) }.withDatabase(body)
    }

    private func code(of body: () throws -> Void) -> Int32? {
        #expect(throws: DatabaseError.self, performing: body)?.code
    }

    @Test func valuesKeepTheirTypesAndBytes() throws {
        let cases: [(SQLValue, type: String, bytes: [UInt8])] = [
            (.null, "null", []), (.text(""), "text", []), (.blob([]), "blob", []),
            (.text("é\0b"), "text", [0xC3, 0xA9, 0, 0x62]), (.blob([0, 255]), "blob", [0, 255]),
        ]
        try withDatabase { db throws in
            for (value, type, bytes) in cases {
                #expect(try db.texts("SELECT typeof(?)", [value]) == [type])
                #expect(try db.first("SELECT ?", [value]) { $0.bytes(0) } == bytes)
            }
            #expect(try db.texts("SELECT ?", [.text("a\0b")]) == ["a\0b"])
            for number in [Int64.min, 0, .max] {
                #expect(try db.integer("SELECT ?", [.integer(number)]) == number)
            }
            #expect(try db.integer("SELECT NULL") == nil)
            #expect(try db.integer("SELECT 1 WHERE 0") == nil)
        }
    }

    @Test func mistakesInStatementsAreErrors() throws {
        try withDatabase { db throws in
            #expect(code { try db.run("SELECT ?") } == SQLITE_RANGE)
            #expect(code { try db.run("SELECT ?", [.null, .null]) } == SQLITE_RANGE)
            #expect(code { try db.run("SELECT 1; DELETE FROM t") } == SQLITE_MISUSE)
            #expect(code { try db.run("") } == SQLITE_MISUSE)
            #expect(code { try db.run("SELECT \"misspelt\" FROM t") } == SQLITE_ERROR)
            try db.execute("CREATE TABLE child (n REFERENCES t (n))")
            #expect(code { try db.run("INSERT INTO child VALUES (3)") } != nil)
        }
    }

    @Test func aStatementRunsAgainAfterAnError() throws {
        try withDatabase { db throws in
            let insert = try db.statement("INSERT INTO t VALUES (?)")
            let error = #expect(throws: DatabaseError.self) { try insert.run([.int(1)]) }
            #expect(error?.isConstraintViolation == true)
            #expect(error?.code == SQLITE_CONSTRAINT | 8 << 8, "SQLITE_CONSTRAINT_UNIQUE")
            try insert.run([.int(7)])
            #expect(try (db.changedRows, db.lastRowID) == (1, 3))
        }
    }

    @Test func errorsNeverQuoteBoundValues() throws {
        try withDatabase { db throws in
            try db.execute("CREATE VIRTUAL TABLE words USING fts5(value)")
            // SQLite's own message is "no such column: Lovelace".
            let error = try #require(
                #expect(throws: DatabaseError.self) {
                    try db.run("SELECT * FROM words(?)", [.text("Lovelace:Ada")])
                })
            var fields = ""
            dump(error, to: &fields)
            #expect(!fields.contains("Lovelace") && fields.contains("FROM words"))
        }
    }

    @Test func aNestedRunLeavesTheOuterCursorOnItsRow() throws {
        try withDatabase { db throws in
            let sql = "SELECT n FROM t WHERE n >= ? ORDER BY n"
            let nested = try db.all(sql, [.int(1)]) { row in
                try db.texts(sql, [.integer(row.integer(0))]) + [row.text(0)]
            }
            #expect(nested == [["1", "2", "1"], ["2", "2"]])
        }
    }

    @Test func aFinishedCursorDoesNotStartAgainOrDisturbALaterOne() throws {
        try withDatabase { db throws in
            var first: RowCursor? = try db.rows("SELECT n FROM t")
            while try first?.next() != nil {}
            let second = try db.rows("SELECT n FROM t")
            #expect(try second.next()?.integer(0) == 1)
            #expect(try first?.next() == nil)
            first = nil
            #expect(try second.next()?.integer(0) == 2)
        }
    }

    @Test func theCacheIsBoundedAndKeepsRunningStatementsAlive() throws {
        try withDatabase { db throws in
            #expect(try db.statement("SELECT 1") === db.statement("SELECT 1"))
            let rows = try db.rows("SELECT n FROM t")
            let limit = DatabaseConnection.cachedStatementsMax
            for number in 0...limit { try db.run("SELECT \(number)") }
            #expect(db.connection.statements.withLock { $0.count } <= limit)
            #expect(try rows.next()?.integer(0) == 1)
        }
    }

    @Test(arguments: [
        "INSERT INTO t VALUES (1)", "INSERT OR ROLLBACK INTO t VALUES (1)",
        // This one fails only at the commit.
        "INSERT INTO child VALUES (9)",
    ])
    func aFailedTransactionLeavesNothingAndThrowsItsCause(_ failing: String) throws {
        try withDatabase { db throws in
            try db.execute("CREATE TABLE child (n REFERENCES t (n) DEFERRABLE INITIALLY DEFERRED)")
            let script = "INSERT INTO t VALUES (3); " + failing
            let failure = code { try db.transaction { try db.execute(script) } } ?? SQLITE_OK
            #expect(failure & 0xFF == SQLITE_CONSTRAINT)
            try db.transaction { try db.run("INSERT INTO t VALUES (4)") }
            #expect(try db.texts("SELECT n FROM t") == ["1", "2", "4"])
        }
    }

    @Test func unfinishedReadsReleaseTheirLocks() throws {
        let folder = TestFolder()
        let writer = try DatabaseConnection(path: folder.path + "/db") {
            try $0.execute(Self.table)
        }
        let reader = try DatabaseConnection(path: folder.path + "/db", isReadOnly: true)
        func write() throws { try writer.withDatabase { try $0.run("UPDATE t SET n = n + 2") } }
        try reader.withDatabase { db in
            _ = try db.first("SELECT n FROM t") { _ in #expect(code(of: write) == SQLITE_BUSY) }
            try write()
            #expect(throws: CancellationError.self) {
                try db.all("SELECT n FROM t") { _ in throw CancellationError() }
            }
            try write()
            #expect(code { try db.run("DELETE FROM t") } == SQLITE_READONLY)
        }
        withExtendedLifetime(folder) {}
    }

    @Test func openingRefusesMissingAndForeignFiles() throws {
        let folder = TestFolder()
        let path = folder.path + "/db"
        #expect(
            code { _ = try DatabaseConnection(path: path, isReadOnly: true) } == SQLITE_CANTOPEN)
        try Data(repeating: 7, count: 4_096).write(to: URL(filePath: path))
        #expect(code { _ = try DatabaseConnection(path: path) } == SQLITE_NOTADB)
        withExtendedLifetime(folder) {}
    }

    @Test func aClosedConnectionThrows() throws {
        let connection = try DatabaseConnection(path: ":memory:")
        try connection.withDatabase { try $0.run("SELECT 1") }
        try connection.close()
        try connection.close()
        #expect(code { try connection.withDatabase { try $0.run("SELECT 1") } } == SQLITE_MISUSE)
    }

    @Test func threadsTakeTurns() throws {
        let connection = try DatabaseConnection(path: ":memory:") { try $0.execute(Self.table) }
        DispatchQueue.concurrentPerform(iterations: 2_000) { _ in
            #expect(throws: Never.self) {
                try connection.withDatabase { db in
                    let last = try db.integer("SELECT max(n) FROM t") ?? 0
                    try db.run("INSERT INTO t VALUES (?)", [.integer(last + 1)])
                }
            }
        }
        #expect(try connection.withDatabase { try $0.integer("SELECT max(n) FROM t") } == 2_002)
    }
}
