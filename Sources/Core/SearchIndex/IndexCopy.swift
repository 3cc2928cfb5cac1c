import CSQLite
package import Crypto
import Foundation
import Glibc
import SQLite

/// Everything the index holds of one record, for comparison with what it should hold.
package struct IndexedRecord: Sendable {
    package let row: IndexRow
    /// The oldest first.
    package let versions: [IndexVersionRow]
    /// What searches find the resource by: the rows of the search tables, in no order.
    package let entries: [SearchEntry]
    /// The entries packed in the resource's row. In a sound index, their `row`s equal `entries`.
    package let packedEntries: [SearchEntry]
}

/// A private copy of an index, for an offline checker, sealed like it. The original is only read.
///
/// The original MUST NOT be open for writing meanwhile. The copy takes its disk space in the
/// temporary folder until `close()` or the last reference.
package final class IndexCopy: Sendable {
    /// Reads like any index; `apply` throws.
    package let index: Index
    private let folder: String

    init(index: Index, folder: String) {
        self.index = index
        self.folder = folder
    }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    /// Runs SQLite's integrity check (at most 100 findings), then checks the schema and derived
    /// rows. Empty if all is sound.
    package func integrityCheck() throws -> [String] {
        try index.read { db in
            let trees = try db.texts("PRAGMA integrity_check(100)").filter { $0 != "ok" }
            guard trees.allSatisfy({ !$0.contains(IndexCopy.unreadable) }) else {
                throw IndexError.altered
            }
            guard trees.isEmpty else { return trees }
            return try IndexCopy.schemaCheck(db) + IndexCopy.typesCheck(db)
                + IndexCopy.derivedRowsCheck(db)
        }
    }

    /// How SQLite's check reports an undecryptable page.
    private static let unreadable = "error code=\(CAIRN_SQLITE_IOERR_DATA)"

    /// Compares the tables' definitions with those of a new index.
    private static func schemaCheck(_ db: Database) throws -> [String] {
        let expected = try DatabaseConnection(path: ":memory:").withDatabase { fresh in
            try IndexSchema.migrate(fresh)
            return try schema(fresh)
        }
        return try schema(db) == expected ? [] : ["the table definitions do not match the schema"]
    }

    private static func schema(_ db: Database) throws -> [String] {
        try db.texts(
            """
            SELECT quote(type) || quote(name) || quote(tbl_name) || quote(sql)
            FROM sqlite_master ORDER BY name
            """) + db.texts("SELECT quote(identifier) FROM grdb_migrations ORDER BY identifier")
    }

    /// Finds values of another type than their column's, which SQLite stores without complaint.
    private static func typesCheck(_ db: Database) throws -> [String] {
        let columns = try db.all(
            """
            SELECT m.name, c.name, lower(c.type), c."notnull" OR c.pk > 0
            FROM sqlite_master m, pragma_table_info(m.name) c
            WHERE m.type = 'table' AND c.type <> ''
            """
        ) { ($0.text(0), $0.text(1), $0.text(2), $0.integer(3) != 0) }
        return try columns.compactMap { table, name, type, isRequired in
            let types = isRequired ? "?" : "?, 'null'"
            let count = try db.integer(
                "SELECT count(*) FROM \(table) WHERE typeof(\(name)) NOT IN (\(types))",
                [.text(type)])
            return count == 0 ? nil : "\(count ?? 0) values of \(table).\(name) have the wrong type"
        }
    }

    private static func derivedRowsCheck(_ db: Database) throws -> [String] {
        var problems = [String]()
        let strings = try db.rows("SELECT value, folded FROM strings")
        var folded = 0
        while let row = try strings.next() {
            if IndexText.fold(row.text(0)) != row.text(1) { folded += 1 }
        }
        if folded > 0 { problems.append("\(folded) folded strings do not match their values") }
        let systems = try db.integer(
            """
            SELECT count(*) FROM (SELECT type, parameter, system FROM tokens
                EXCEPT SELECT type, parameter, system FROM token_systems)
            """)
        if let systems, systems > 0 {
            problems.append("\(systems) token systems are not listed")
        }
        return problems
    }

    package func close() throws { try index.close() }
}

extension Index {
    /// Copies `directory`'s database and its log, if one was left, to a temporary folder and opens
    /// that. Changes no file of `directory`.
    ///
    /// - Throws: `IndexError.absent`, `.clear` or `.foreign` for what the next start replaces;
    ///   `.uncopied` where the temporary folder has no room for it.
    package static func open(
        readOnlyCopy directory: String, storageRootKey: SymmetricKey,
        earlierRootKeys: [SymmetricKey] = [], secrets: String? = nil
    ) throws -> IndexCopy {
        let seal =
            try secrets.map {
                try IndexRenewal(
                    secrets: $0, storageRootKey: storageRootKey, earlierRootKeys: earlierRootKeys,
                    isNew: false
                ).seal
            } ?? PageSeal.derived(from: storageRootKey)
        switch try IndexFile(path: directory + "/" + fileName).form(seal) {
        case .sealed: break
        case .absent: throw IndexError.absent
        case .clear: throw IndexError.clear
        case .foreign: throw IndexError.foreign
        }
        let files = FileManager.default
        let temporary = files.temporaryDirectory.path(percentEncoded: false)
        let bytes = size(directory + "/" + fileName) + size(directory + "/" + fileName + "-wal")
        if let free = freeBytes(at: temporary), free < bytes {
            throw IndexError.uncopied(folder: temporary)
        }
        let folder = temporary + "/cairn-index-copy-" + UUID().uuidString
        try files.createDirectory(
            atPath: folder, withIntermediateDirectories: false,
            attributes: [.posixPermissions: 0o700])
        do {
            try files.copyItem(
                atPath: directory + "/" + fileName, toPath: folder + "/" + fileName)
            let log = directory + "/" + fileName + "-wal"
            if files.fileExists(atPath: log) {
                try files.copyItem(atPath: log, toPath: folder + "/" + fileName + "-wal")
            }
            let index = try IndexError.naming {
                try Index(
                    PageStore(directory: folder, seal), isWritable: false,
                    CursorSeal(storageRootKey: storageRootKey))
            }
            return IndexCopy(index: index, folder: folder)
        } catch {
            try? files.removeItem(atPath: folder)
            throw error
        }
    }

    /// Bytes of a file; none where it is not there.
    private static func size(_ path: String) -> Int {
        var status = stat()
        return stat(path, &status) == 0 ? Int(status.st_size) : 0
    }

    /// Visits every record in the order of creation with all its rows. Rows of a search table that
    /// belong to no resource are counted in the result; a sound index has none. `visit` MUST NOT
    /// call the index.
    package func forEachRecord(_ visit: (IndexedRecord) throws -> Void) throws -> UInt64 {
        try read { db in
            var merged = try SearchTable.all.map { try SearchTableWalk($0, db) }
            let versions = try db.rows(
                IndexVersionRow.select + "TRUE ORDER BY r.id, v.version")
            var nextVersion = try versions.next()
            var orphans: UInt64 = 0
            let rows = try db.rows(
                "SELECT \(IndexRow.columns), r.entries FROM resources r ORDER BY r.id")
            while let row = try rows.next() {
                let id = row.integer(IndexRow.idColumn)
                let type = row.integer(IndexRow.typeColumn)
                let name = try names.text(.type, type, db) ?? ""
                var history = [IndexVersionRow]()
                while let version = nextVersion, version.integer(0) == id {
                    history.append(try IndexVersionRow(version, type: name))
                    nextVersion = try versions.next()
                }
                var entries = [SearchEntry]()
                for index in merged.indices {
                    orphans += try merged[index].skip(before: id)
                    try merged[index].take(id, type: type) { entries.append(try unpack($0, db)) }
                }
                let packed = row.buffer(IndexRow.entriesColumn)
                try visit(
                    IndexedRecord(
                        row: IndexRow(row, type: name), versions: history, entries: entries,
                        packedEntries: unpack(packed, row: id, db)))
            }
            for index in merged.indices { orphans += try merged[index].skip(before: .max) }
            return orphans
        }
    }
}

/// One search table in the order of its resources.
private struct SearchTable {
    let select: String
    let entry: @Sendable (Row) -> PackedEntry

    static let all = [
        SearchTable(select: "resource, type, parameter, system, code FROM tokens") {
            .token(parameter: $0.integer(2), system: $0.integer(3), code: $0.text(4))
        },
        SearchTable(select: "resource, type, parameter, value FROM strings") {
            .string(parameter: $0.integer(2), value: $0.text(3))
        },
        SearchTable(select: "resource, type, parameter, low, high FROM dates") {
            .date(parameter: $0.integer(2), low: $0.integer(3), high: $0.integer(4))
        },
        SearchTable(select: "resource, type, parameter, target_type, target FROM refs") {
            .reference(parameter: $0.integer(2), type: $0.integer(3), target: $0.text(4))
        },
    ]
}

private struct SearchTableWalk {
    private let table: SearchTable
    private let cursor: RowCursor
    private var row: Row?

    init(_ table: SearchTable, _ db: Database) throws {
        self.table = table
        cursor = try db.rows("SELECT \(table.select) ORDER BY resource")
        row = try cursor.next()
    }

    private var resource: Int64? { row?.integer(0) }

    /// Steps over the rows of lower resources; how many there were.
    mutating func skip(before id: Int64) throws -> UInt64 {
        var count: UInt64 = 0
        while let resource, resource < id {
            count += 1
            row = try cursor.next()
        }
        return count
    }

    /// Visits the rows of a resource. A row under another type than the resource's is found by no
    /// search for it, and is left out.
    mutating func take(
        _ id: Int64, type: Int64, _ visit: (PackedEntry) throws -> Void
    ) throws {
        while let found = row, resource == id {
            if found.integer(1) == type { try visit(table.entry(found)) }
            row = try cursor.next()
        }
    }
}
