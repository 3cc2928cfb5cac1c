import Foundation
import Glibc
import LedgerCore
import SQLite
@testable import SearchIndex
import Synchronization
import TestSupport
import Testing

/// An index with the tables of release 0.7.0. The upgrade tests convert those that releases wrote.
@Suite struct IndexConversionTests {
    /// Of the search tables only one is made, and left empty: the conversion does not read them.
    private static let earlierTables = """
        CREATE TABLE old.grdb_migrations AS SELECT value AS identifier FROM json_each('["1","2"]');
        CREATE TABLE old.meta AS SELECT * FROM main.meta WHERE key <> 'reading';
        CREATE TABLE old.names AS SELECT * FROM main.names;
        CREATE TABLE old.rules AS SELECT * FROM main.rules;
        CREATE TABLE old.strings (value);
        CREATE TABLE old.resources (
            id INTEGER PRIMARY KEY, record, type, fhir_id, version, deleted, last_updated, locator,
            subject, created_height, access, entries);
        INSERT INTO old.resources
            SELECT id, record, type, ifnull(fhir_id, lower(hex(record))), version, deleted,
                last_updated, locator, subject, created_height, access, entries FROM main.resources;
        CREATE TABLE old.versions (
            resource, version, method, last_updated, locator, height, transaction_id,
            PRIMARY KEY (resource, version)) WITHOUT ROWID;
        INSERT INTO old.versions
            SELECT resource, version, method, last_updated, locator, height, t.id
            FROM (SELECT * FROM main.earlier_versions UNION ALL
                SELECT id, version, method, last_updated, locator, height, transaction_number
                FROM main.resources) JOIN main.transactions t ON t.number = transaction_number;
        """

    private let folder = TestFolder()
    private var fixture = IndexFixture(seed: 21)
    private let query = IndexQuery(type: "Patient", limit: 5)
    private let cursor: String?
    private let rules: SourcedRules

    init() throws {
        let source = TestFolder()
        let index = try Index.open(in: source)
        for _ in 0..<6 { try index.apply(fixture.batch(50)) }
        rules = SourcedRules(
            from: .zero, about: fixture.order[0], [StoredRule(for: nil, forbids: true, bytes: [7])])
        try index.setRules([rules])
        cursor = try index.find(query).next
        try index.close()
        let seal = index.pages.seal
        let connection = try Index.connect(
            to: seal.location(of: "\(source.path)/\(Index.fileName)"))
        try connection.withDatabase { [folder] db in
            try db.run(
                "ATTACH ? AS old", [.text(seal.location(of: "\(folder.path)/\(Index.fileName)"))])
            try db.execute("PRAGMA old.journal_mode = MEMORY;" + Self.earlierTables)
            for (id, entries) in try db.all(
                "SELECT id, entries FROM main.resources",
                read: { ($0.integer(0), try $0.packedEntries(1)) })
            {
                try db.run(
                    "UPDATE old.resources SET entries = ? WHERE id = ?",
                    [.blob(entries), .integer(id)])
            }
            try db.execute("PRAGMA old.journal_mode = WAL")
        }
        try connection.close()
        withExtendedLifetime(source) {}
    }

    @Test func keepsRecordsRulesAndCursors() throws {
        // What a conversion left that was killed.
        try Data(count: 5_000).write(to: URL(filePath: "\(folder.path)/\(Index.fileName).new"))
        let reports = Mutex([Double]())
        let index = try Index.open(directory: folder.path, storageRootKey: Index.testKey) { done in
            reports.withLock { $0.append(done) }
        }
        #expect(reports.withLock { $0 } == [0, 1])
        try fixture.checkRows(of: index)
        #expect(try index.appliedHeight == 6 && !index.isCurrent)
        #expect(try index.rules(of: rules.subject, for: []).map(\.bytes) == [[7]])
        var next = query
        next.cursor = cursor
        #expect(try index.find(next).rows.map(\.record) == Array(fixture.answer(query)[5..<10]))
        try index.close()
        #expect(try folder.contents().keys.allSatisfy { !$0.contains(".new") })
        #expect(try Index.copy(of: folder).integrityCheck() == [])
    }

    @Test func aCheckerConvertsOnlyItsCopy() throws {
        let before = try folder.contents()
        let copy = try Index.copy(of: folder)
        #expect(try copy.integrityCheck() == [])
        try fixture.checkRows(of: copy.index)
        try copy.close()
        let isUntouched = try folder.contents() == before
        #expect(isUntouched)
    }

    /// The disk grows in small steps, so that it fills up at each stage of the conversion.
    @Test(.enabled(if: Mounting.isPermitted)) func aFullDiskLosesNothing() throws {
        let before = try folder.contents()
        let size = before.values.map(\.count).reduce(0, +)
        try #require(mount("tmpfs", folder.path, "tmpfs", 0, "size=64m") == 0)
        defer { umount2(folder.path, Int32(MNT_DETACH)) }
        for (name, bytes) in before { try bytes.write(to: URL(filePath: "\(folder.path)/\(name)")) }
        let starts = Mutex(0)
        for limit in stride(from: size + 8_192, to: 8 * size, by: 8_192) {
            try #require(mount("", folder.path, "", UInt(MS_REMOUNT), "size=\(limit)") == 0)
            do {
                let index = try Index.open(directory: folder.path, storageRootKey: Index.testKey) {
                    if $0 == 0 { starts.withLock { $0 += 1 } }
                }
                try fixture.checkRows(of: index)
                #expect(starts.withLock { $0 } > 1)
                return try index.close()
            } catch IndexError.full {
                #expect(try folder.contents().keys.allSatisfy { !$0.contains(".new") })
            }
        }
        Issue.record("the conversion never had enough room")
    }

    @Test func aFailureLeavesTheOldIndex() throws {
        let seal = try PageSeal.derived(from: Index.testKey)
        let old = try Index.connect(to: seal.location(of: "\(folder.path)/\(Index.fileName)"))
        try old.withDatabase { try $0.execute("DELETE FROM versions WHERE resource > 100") }
        try old.close()
        let before = try folder.contents()
        #expect(throws: IndexError.self) { try Index.open(in: folder) }
        let isUntouched = try folder.contents() == before
        #expect(isUntouched)
    }
}
