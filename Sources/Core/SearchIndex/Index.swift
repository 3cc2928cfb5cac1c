import CSQLite
package import Crypto
import Foundation
package import LedgerCore
import SQLite
import Synchronization

/// The query index of one node (`DIR/index/index.sqlite`): what FHIR search, reads by id and
/// histories need, rebuildable from chain and vault.
///
/// Contract:
/// - `apply` is one transaction: all of a batch or nothing. A crash undoes the batches since the
///   last flush, never a part of one; `appliedHeight` says where to go on. Applying a batch again
///   changes nothing.
/// - Reads MAY come from any threads at once and do not wait for writes; each sees one commit.
/// - A deleted resource keeps a tombstone and its history, and loses its search entries.
/// - All that it writes is sealed page by page (`PageSeal`). A page that does not open is
///   `IndexError.altered`, whatever asked for it.
package final class Index: Sendable {
    let pages: PageStore
    let readers: ReaderPool
    /// `nil` for a copy that is only read.
    let writer: DatabaseConnection?
    let names = IndexNames()
    /// Made by the first large batch. The running write has it meanwhile.
    let records = Mutex<RecordFilter?>(nil)
    let recentRecords: RecentRecords
    let planning: IndexPlanning
    let cursors: CursorSeal
    /// `nil` if the index's key is never rotated.
    let renewal: IndexRenewal?
    /// Serialises the removal of names and changes of the key.
    let erasing = Mutex(())

    package static let fileName = "index.sqlite"

    /// Opens and migrates the index in `directory`, creating both if absent. An index that is
    /// unencrypted (from older releases) or under another key is replaced by an empty one.
    ///
    /// - Parameters:
    ///   - storageRootKey: the node's key, from which the page key is derived.
    ///   - earlierRootKeys: replaced keys that may still encrypt pages.
    ///   - secrets: a file with a second input to the page key, which an erasure changes.
    ///   - converting: follows the conversion of an index from an earlier release.
    package static func open(
        directory: String, storageRootKey: SymmetricKey, earlierRootKeys: [SymmetricKey] = [],
        secrets: String? = nil,
        planning: IndexPlanning = IndexPlanning(), converting: IndexProgress = { _ in }
    ) throws -> Index {
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true,
            attributes: [.posixPermissions: 0o700])
        let renewal = try secrets.map {
            try IndexRenewal(
                secrets: $0, storageRootKey: storageRootKey, earlierRootKeys: earlierRootKeys,
                isNew: true)
        }
        let seal = try renewal?.seal ?? PageSeal.derived(from: storageRootKey)
        let file = IndexFile(path: directory + "/" + fileName)
        switch try file.form(seal) {
        case .sealed: break
        case .absent: try file.removeKeys()
        case .clear, .foreign: try file.remove()
        }
        return try IndexError.naming {
            try IndexConversion(directory: directory, seal: seal, limits: planning.postings)
                .run(progress: converting)
            let pages = try PageStore(directory: directory, seal)
            pages.scheduleStalePages()
            return try Index(
                pages, isWritable: true, CursorSeal(storageRootKey: storageRootKey),
                planning: planning, renewal: renewal)
        }
    }

    init(
        _ pages: PageStore, isWritable: Bool, _ cursors: CursorSeal,
        planning: IndexPlanning = IndexPlanning(), renewal: IndexRenewal? = nil
    ) throws {
        let vfs = try PageVFS(pages)
        self.pages = pages
        self.cursors = cursors
        self.renewal = renewal
        self.planning = planning
        recentRecords = RecentRecords(count: planning.postings.recentRecords)
        readers = try ReaderPool(vfs)
        writer = isWritable ? try vfs.connect(isReadOnly: false) : nil
    }

    // No flush may outlive the owner's lock on the directory.
    deinit { try? pages.close() }

    /// Opens a connection with the index's settings.
    ///
    /// - Parameter location: a URI that names an encrypting VFS.
    static func connect(
        to location: String, isReadOnly: Bool = false, steps: StepCounter? = nil
    ) throws -> DatabaseConnection {
        try DatabaseConnection(path: location, isReadOnly: isReadOnly, steps: steps) { db in
            let cacheBytes =
                isReadOnly ? IndexLimits.readerCacheBytes : IndexLimits.writerCacheBytes
            try db.execute("PRAGMA cache_size = -\(cacheBytes >> 10)")
            guard !isReadOnly else { return }
            // Neither VFS has rollback journals.
            if try db.texts("PRAGMA journal_mode") != ["wal"] {
                try db.execute("PRAGMA journal_mode = MEMORY")
            }
            try db.execute("PRAGMA secure_delete = ON")
        }
    }

    /// Applies a batch. Throws `IndexError.identityConflict` where it contradicts the index.
    package func apply(_ batch: IndexBatch) throws {
        try write { db in
            var writer = try IndexWriter(db, self)
            try writer.apply(batch)
        }
    }

    /// Writes in one transaction.
    func write(_ body: (Database) throws -> Void) throws {
        let writer = try requireWriter()
        try IndexError.naming {
            try pages.makeRoom()
            try writer.withDatabase { db in try db.transaction { try body(db) } }
        }
    }

    /// Makes all writes so far durable, which otherwise happens in the background. Blocking.
    package func flush() throws { try IndexError.naming { try pages.flush() } }

    /// The steps that SQLite has taken for reads and writes since the index was opened.
    package var steps: Int { pages.steps.count }

    /// The pages that flushes have written since the index was opened.
    package var writtenPages: Int { pages.writtenPages.load(ordering: .relaxed) }

    /// Repeats the last flush if it failed, and throws if it fails again.
    package func retryFailedFlush() throws { try IndexError.naming(pages.retryFailedFlush) }

    func requireWriter() throws -> DatabaseConnection {
        guard let writer else {
            throw DatabaseError(code: SQLITE_READONLY, message: "read-only copy")
        }
        return writer
    }

    /// Reads as of one commit.
    func read<Result>(_ body: (Database) throws -> Result) throws -> Result {
        try IndexError.naming { try readers.read(body) }
    }

    /// Reads a few rows as of one commit, without waiting for queries. An `IndexScope` may call
    /// this within a query, and sees the same commit.
    func look<Result>(_ body: (Database) throws -> Result) throws -> Result {
        try IndexError.naming { try readers.look(body) }
    }

    /// The height of the last applied batch; `nil` before the first.
    package var appliedHeight: UInt64? {
        get throws {
            try look { db in
                try db.first(IndexSchema.selectHeight) { $0.integer(0) }
                    .map { value in
                        guard let height = UInt64(exactly: value) else {
                            throw IndexError.malformed(table: "meta", row: 0)
                        }
                        return height
                    }
            }
        }
    }

    /// Whether the entries have the current extraction version; older releases extracted less.
    package var isCurrent: Bool {
        get throws { try storedReading == IndexSchema.reading }
    }

    /// A value that a batch set.
    package func meta(_ key: String) throws -> [UInt8]? {
        try read { db in
            try db.first(
                "SELECT value FROM meta WHERE key = ? AND value NOTNULL", [.text("app." + key)]
            ) { $0.bytes(0) }
        }
    }

    /// Flushes and closes the database. Later calls throw.
    package func close() throws {
        try writer?.close()
        // On a full disk, the next start replays what is missing.
        try? pages.flush()
        try readers.close()
        try pages.close()
    }

    // MARK: Lookups, also callable from an IndexScope

    /// The newest version of a resource, also a deleted one.
    package func resource(type: String, fhirId: String) throws -> IndexRow? {
        try look { db in
            guard type != Index.unlistedType, let number = try names.number(.type, type, db) else {
                return nil
            }
            // Most FHIR ids are record ids.
            if let record = Identifier(lowercaseHex: fhirId.utf8),
                let found = try recentRow(
                    IndexRow.byRecord, record: record, db, read: { try resource($0, db) }),
                found.type == type, found.fhirId == fhirId
            {
                return found
            }
            return try Postings(db).row(IndexRow.byFHIRID, type: number, fhirId: fhirId) {
                try IndexRow($0, type: type)
            }
        }
    }

    package func resource(record: Identifier) throws -> IndexRow? {
        try look { db in
            try lookUp(IndexRow.byRecord, record: record, db) { try resource($0, db) }
        }
    }

    /// Reads a record's row.
    ///
    /// - Parameter sql: a select that ends with `Postings.ofRecord`.
    func lookUp<Result>(
        _ sql: String, record: Identifier, _ db: Database, read: (Row) throws -> Result
    ) throws -> Result? {
        if let found = try recentRow(sql, record: record, db, read: read) { return found }
        return try Postings(db).row(sql, record: record, read: read)
    }

    /// Like `lookUp`, but `nil` unless the record is one of `recentRecords`.
    private func recentRow<Result>(
        _ sql: String, record: Identifier, _ db: Database, read: (Row) throws -> Result
    ) throws -> Result? {
        guard let id = recentRecords.row(of: record) else { return nil }
        return try db.first(sql, [.integer(id), .identifier(record)], read: read)
    }

    /// The newest versions of resources of any type that have a reference entry with a target, in
    /// the order of creation.
    package func resources(
        naming target: String, type: String, parameter: String
    ) throws -> [IndexRow] {
        try look { db in
            guard let parameter = try names.number(.parameter, parameter, db),
                let type = try names.number(.type, type, db)
            else { return [] }
            let references = PostingKey.references(parameter, to: target.utf8)
            let scan = KeyScan(references) { key in
                var reader = KeyReader(key, after: references.bytes.count)
                _ = reader.name()
                return reader.name() == type
            }
            return try resources(Postings(db).resources([scan]), db)
        }
    }

    /// All indexed versions of a record, the newest first.
    package func history(_ record: Identifier) throws -> [IndexVersionRow] {
        try versions(Self.selectHistory, of: record)
    }

    package func version(_ record: Identifier, _ version: UInt64) throws -> IndexVersionRow? {
        try versions(Self.selectVersion, of: record, [.integer(Int64(clamping: version))]).first
    }

    /// Whether a version of a record is indexed.
    package func has(_ record: Identifier, _ version: UInt64) throws -> Bool {
        try self.version(record, version) != nil
    }

    /// The search entries of the newest version, for following references.
    package func entries(_ record: Identifier) throws -> [SearchEntry] {
        try look { db in
            try lookUp(Self.selectEntries, record: record, db) {
                try unpack($0.packedEntries(1), row: $0.integer(0), db)
            } ?? []
        }
    }

    private static let selectEntries = "SELECT id, entries FROM resources r " + Postings.ofRecord
    private static let selectHistory =
        IndexVersionRow.select { _ in "r.id = ?1 AND r.record = ?2" } + " ORDER BY version DESC"
    private static let selectVersion = IndexVersionRow.select {
        "r.id = ?1 AND r.record = ?2 AND \($0).version = ?3"
    }

    private func versions(_ sql: String, of record: Identifier, _ values: [SQLValue] = []) throws
        -> [IndexVersionRow]
    {
        try look { db -> [IndexVersionRow] in
            func stored(inRow id: Int64) throws -> [IndexVersionRow]? {
                let rows = try db.all(sql, [.integer(id), .identifier(record)] + values) {
                    try self.version($0, db)
                }
                return rows.isEmpty ? nil : rows
            }
            if let id = recentRecords.row(of: record), let rows = try stored(inRow: id) {
                return rows
            }
            return try Postings(db).first(.record(record), stored(inRow:)) ?? []
        }
    }

    /// Reads a row of `IndexVersionRow.select`, and looks up the name of its type.
    func version(_ row: Row, _ db: Database) throws -> IndexVersionRow {
        let type = try names.text(.type, row.integer(IndexVersionRow.typeColumn), db)
        return try IndexVersionRow(row, type: type ?? "")
    }

    /// Reads a row of `IndexRow.columns`, and looks up the name of its type.
    func resource(_ row: Row, _ db: Database) throws -> IndexRow {
        try IndexRow(row, type: names.text(.type, row.integer(IndexRow.typeColumn), db) ?? "")
    }

    /// The resources with these row ids.
    func resources(_ ids: some Sequence<Int64>, _ db: Database) throws -> [IndexRow] {
        let select = try db.statement(IndexRow.select + "WHERE r.id = ?")
        return try ids.map { id in
            guard let row = try select.first([.integer(id)], read: { try resource($0, db) }) else {
                throw IndexError.malformed(table: "resources", row: id)
            }
            return row
        }
    }

    /// The entries in packed form, with their names.
    func unpack(_ packed: [UInt8], row: Int64, _ db: Database) throws -> [SearchEntry] {
        var entries = [SearchEntry]()
        try PackedView.forEach(in: packed, of: row) {
            entries.append(try unpack(PackedEntry($0), db))
        }
        return entries
    }

    func unpack(_ entry: PackedEntry, _ db: Database) throws -> SearchEntry {
        func parameter(_ number: Int64) throws -> String {
            try names.text(.parameter, number, db) ?? ""
        }
        switch entry {
        case .token(let number, let system, let code):
            return try SearchEntry(
                parameter(number), .token(system: names.text(.system, system, db), code: code))
        case .string(let number, let value):
            return try SearchEntry(parameter(number), .string(value))
        case .date(let number, let low, let high, let offsets):
            return try SearchEntry(
                parameter(number), .date(lowMs: low, highMs: high, offsets: offsets))
        case .text(let number, let text): return try SearchEntry(parameter(number), .text(text))
        case .group(let number, let bytes):
            return try SearchEntry(
                parameter(number), .group(bytes.withUnsafeBytes(PackedGroup.entries)))
        case .reference(let number, let type, let target):
            return try SearchEntry(
                parameter(number), .reference(type: names.text(.type, type, db), id: target))
        }
    }
}
