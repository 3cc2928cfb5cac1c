import Foundation
import Glibc
import LedgerCore
import SQLite

/// Replaces an index of release 0.7.0 or earlier with one of the current format.
///
/// The keys follow from the entries in the old rows, so no record is read. Row ids stay, and with
/// them cursors and the progress of reindexing. The new file is built beside the old one and takes
/// its name when it is durable: after a crash, the conversion begins again.
struct IndexConversion {
    let directory: String
    let seal: PageSeal
    var limits = PostingLimits()

    /// Resources in one write transaction.
    private static let stepRows: Int64 = 20_000

    private var path: String { directory + "/" + Index.fileName }
    private var newPath: String { path + ".new" }

    /// Does nothing to a current index, or where there is none.
    ///
    /// - Throws: `IndexError.full` unless the disk has room for half of the old file.
    func run(progress: IndexProgress) throws {
        try removeUnfinished()
        guard FileManager.default.fileExists(atPath: path), try isNeeded() else { return }
        let size = try FileManager.default.attributesOfItem(atPath: path)[.size] as? Int ?? 0
        guard Index.freeBytes(at: directory) ?? .max >= size / 2 else { throw IndexError.full }
        do {
            let new = try Index.connect(to: seal.location(of: newPath))
            try new.withDatabase { try fill($0, progress) }
            try new.close()
            try sync(newPath)
        } catch {
            try? removeUnfinished()
            throw error
        }
        guard rename(newPath, path) == 0 else { throw POSIXError(.init(rawValue: errno) ?? .EIO) }
        try sync(directory)
    }

    /// Closing the connection also applies and removes the log that a crash left.
    private func isNeeded() throws -> Bool {
        let old = try Index.connect(to: seal.location(of: path))
        let applied = try old.withDatabase(IndexSchema.appliedMigrations)
        try old.close()
        return !applied.isEmpty && applied.isSubset(of: IndexSchema.earlierMigrations)
    }

    private func removeUnfinished() throws {
        guard FileManager.default.fileExists(atPath: newPath) else { return }
        try FileManager.default.removeItem(atPath: newPath)
    }

    private func sync(_ path: String) throws {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        defer { close(file) }
        guard file >= 0, fsync(file) == 0 else { throw POSIXError(.init(rawValue: errno) ?? .EIO) }
    }

    private func fill(_ db: Database, _ progress: IndexProgress) throws {
        try db.execute("PRAGMA synchronous = OFF")
        try IndexSchema.migrate(db)
        try db.run("ATTACH ? AS old", [.text(seal.location(of: path))])
        try db.execute(
            """
            DELETE FROM main.meta
                WHERE EXISTS (SELECT 1 FROM old.meta WHERE key = 'applied_height');
            INSERT OR REPLACE INTO main.meta SELECT * FROM old.meta;
            INSERT INTO main.names SELECT * FROM old.names;
            INSERT INTO main.rules SELECT * FROM old.rules;
            """)
        let last = try db.integer("SELECT max(id) FROM old.resources") ?? 0
        for first in stride(from: 1, through: last, by: Int(Self.stepRows)) {
            progress(Double(first - 1) / Double(last))
            try db.transaction { try convert(first...first + Self.stepRows - 1, db) }
        }
        progress(1)
    }

    private func convert(_ ids: ClosedRange<Int64>, _ db: Database) throws {
        var keys = PendingKeys(db, limits)
        var versions = VersionWriter(db)
        let rows = try db.rows(
            """
            SELECT \(IndexRow.columns), r.entries,
                v.version, v.method, v.last_updated, v.locator, v.height, v.transaction_id
            FROM old.resources r LEFT JOIN old.versions v ON v.resource = r.id
            WHERE r.id BETWEEN ? AND ? ORDER BY r.id
            """, [.integer(ids.lowerBound), .integer(ids.upperBound)])
        var unfinished: Int64?
        while let row = try rows.next() {
            let id = row.integer(IndexRow.idColumn)
            guard unfinished ?? id == id, let record = row.identifier(1),
                let transaction = Digest(row.buffer(17))
            else { throw IndexError.malformed(table: "resources", row: id) }
            let number = SQLValue.integer(try versions.number(of: transaction))
            let method = SQLValue.integer(row.integer(13))
            let height = SQLValue.integer(row.integer(16))
            guard row.integer(12) == row.integer(4) else {
                unfinished = id
                try db.run(
                    "INSERT INTO earlier_versions VALUES (?, ?, ?, ?, ?, ?, ?)",
                    [
                        .integer(id), .integer(row.integer(12)), method, .integer(row.integer(14)),
                        .blob(row.bytes(15)), height, number,
                    ])
                continue
            }
            unfinished = nil
            let fhirId = row.text(3)
            let resource = KeyedResource(
                id: id, record: record, type: row.integer(IndexRow.typeColumn),
                chosenFHIRId: Identifier(lowercaseHex: fhirId.utf8) == record ? nil : fhirId,
                subject: row.identifier(8), isDeleted: row.integer(5) != 0,
                entries: row.bytes(IndexRow.entriesColumn))
            try keys.add(resource)
            try db.run(
                IndexWriter.insertResource,
                [
                    .integer(id), .identifier(record), .integer(resource.type),
                    resource.chosenFHIRId.map(SQLValue.text) ?? .null, .integer(row.integer(4)),
                    .integer(row.integer(5)), .integer(row.integer(6)), .blob(row.bytes(7)),
                    .identifier(resource.subject), .integer(row.integer(9)), .blob(row.bytes(10)),
                    method, height, number, .blob(EntryCompression.compress(resource.entries)),
                ])
        }
        // A resource's last version is the one in its row.
        if let unfinished { throw IndexError.malformed(table: "versions", row: unfinished) }
        try keys.flush()
        try versions.flush()
    }
}

/// Is told which part of a long piece of work on the index is done, from 0 to 1.
package typealias IndexProgress = @Sendable (Double) -> Void
