import LedgerCore
import SQLite
import Synchronization

/// Applies one batch inside one write transaction.
struct IndexWriter {
    private let db: Database
    private let index: Index
    /// The index's, during `apply`.
    private var known: RecordFilter?
    private var names: IndexNames.Pending
    private var nextResource: Int64
    private var keys: PendingKeys
    private var versions: VersionWriter
    /// The postings without the pending keys.
    private var postings: Postings
    /// The record ids and chosen FHIR ids of the resources that have pending keys.
    private var pendingRecords: Set<Identifier> = []
    private var pendingFHIRIds: Set<String> = []

    private static let selectStored = Candidate.select + "resources r WHERE r.id = ?"
    private static let selectTaken = "SELECT 1 FROM resources r " + Postings.ofFHIRID
    static let insertResource = "INSERT INTO resources VALUES (\(SQLValue.placeholders(15)))"

    init(_ db: Database, _ index: Index) throws {
        self.db = db
        self.index = index
        names = IndexNames.Pending(index.names)
        keys = PendingKeys(db, index.planning.postings)
        versions = VersionWriter(db)
        postings = try Postings(db)
        nextResource = (try db.integer("SELECT max(id) FROM resources") ?? 0) + 1
    }

    mutating func apply(_ batch: IndexBatch) throws {
        known = index.records.withLock { $0.take() } ?? RecordFilter(deferredAt: Int(nextResource))
        defer { index.records.withLock { [filter = known.take()] in $0 = filter } }
        if known?.isFull == true, batch.versions.count >= RecordFilter.versionsMin {
            known = try RecordFilter(postings, resources: Int(nextResource))
        }
        for record in batch.erased { try erase(record) }
        for version in batch.versions { try apply(version) }
        try keys.flush()
        try versions.flush()
        for (key, value) in batch.meta { try set("app." + key, .blob(value)) }
        try set("applied_height", .integer(Int64(clamping: batch.appliedHeight)))
    }

    /// Replaces the search entries of resources without changing their versions.
    mutating func replace(_ rows: [ReindexedRow]) throws {
        for row in rows {
            guard let old = try find(row.row.record).stored?.resource else { continue }
            var new = old
            new.subject = row.subject
            new.entries = try pack(row.entries)
            try db.run(
                "UPDATE resources SET subject = ?, access = ?, entries = ? WHERE id = ?",
                [
                    .identifier(row.subject), .blob(row.access),
                    .blob(EntryCompression.compress(new.entries)), .integer(old.id),
                ])
            try keys.replace(old, with: new)
        }
        try keys.flush()
    }

    private func set(_ key: String, _ value: SQLValue) throws {
        try db.run("INSERT OR REPLACE INTO meta VALUES (?, ?)", [.text(key), value])
    }

    // MARK: Lookups

    private struct Stored {
        let resource: KeyedResource
        let version: Int64
    }

    /// A record's row, which the caller is about to change or add. `isNamed` tells whether another
    /// resource has the record id as its FHIR id.
    private mutating func find(_ record: Identifier) throws -> (stored: Stored?, isNamed: Bool) {
        if pendingRecords.contains(record)
            || !pendingFHIRIds.isEmpty && pendingFHIRIds.contains(record.description)
        {
            try flushKeys()
        }
        pendingRecords.insert(record)
        guard known?.mayContain(record) ?? true else { return (nil, false) }
        var isNamed = false
        let stored = try postings.first(.record(record)) { [db] id in
            let stored = try db.first(Self.selectStored, [.integer(id)]) {
                Stored(resource: try KeyedResource($0), version: $0.integer(4))
            }
            isNamed = stored?.resource.record != record
            return isNamed ? nil : stored
        }
        return (stored, isNamed)
    }

    /// Whether a resource has a FHIR id that a new one asks for.
    private mutating func isTaken(_ fhirId: String, type: Int64, by record: Identifier) throws
        -> Bool
    {
        let asRecord = Identifier(lowercaseHex: fhirId.utf8)
        if pendingFHIRIds.contains(fhirId) || asRecord.map(pendingRecords.contains) == true {
            try flushKeys()
            pendingRecords.insert(record)
        }
        if let asRecord, known?.mayContain(asRecord) == false { return false }
        return try postings.row(Self.selectTaken, type: type, fhirId: fhirId) { _ in } != nil
    }

    private mutating func flushKeys() throws {
        try keys.flush()
        postings = try Postings(db)
        pendingRecords = []
        pendingFHIRIds = []
    }

    // MARK: Resources and versions

    private mutating func apply(_ version: IndexableVersion) throws {
        let type = try names.number(.type, version.type, db)
        let (stored, isNamed) = try find(version.record)
        guard let stored else { return try insert(version, type: type, isNamed: isNamed) }
        let id = stored.resource.id
        guard stored.resource.type == type else {
            throw IndexError.identityConflict(record: version.record)
        }
        if version.version == 1 {
            // A record that was indexed ahead of its block has the largest height until then.
            try db.run(
                "UPDATE resources SET created_height = ? WHERE id = ? AND created_height = ?",
                [.integer(Int64(clamping: version.height)), .integer(id), .integer(.max)])
        }
        let number = Int64(clamping: version.version)
        guard number >= stored.version else { return try versions.addEarlier(version, of: id) }
        try number == stored.version ? versions.forgetNewest(of: id) : versions.supersede(id)
        try update(stored.resource, to: version)
    }

    private mutating func insert(_ version: IndexableVersion, type: Int64, isNamed: Bool) throws {
        let isRecordId = Identifier(lowercaseHex: version.fhirId.utf8) == version.record
        var fhirId = isRecordId ? nil : version.fhirId
        // Authors choose the ids of what they sign, so an id may be taken. A block must never stop
        // the index: the later record uses its locator as its id.
        if !isRecordId || isNamed, try isTaken(version.fhirId, type: type, by: version.record) {
            fhirId = "\(version.locator)"
        }
        known?.insert(version.record)
        if let fhirId {
            pendingFHIRIds.insert(fhirId)
            if let id = Identifier(lowercaseHex: fhirId.utf8) { known?.insert(id) }
        }
        let resource = KeyedResource(
            id: nextResource, record: version.record, type: type, chosenFHIRId: fhirId,
            subject: version.subject, isDeleted: version.isDeleted,
            entries: try pack(version.entries))
        nextResource += 1
        index.recentRecords.note(version.record, row: resource.id)
        let height = SQLValue.integer(Int64(clamping: version.height))
        try db.run(
            Self.insertResource,
            [
                .integer(resource.id), .identifier(version.record), .integer(type),
                fhirId.map(SQLValue.text) ?? .null, .integer(Int64(clamping: version.version)),
                .bool(version.isDeleted), .integer(version.lastUpdatedMs),
                .identifier(version.locator), .identifier(version.subject), height,
                .blob(version.access), .int(Int(version.method.rawValue)), height,
                .integer(versions.number(of: version.transaction)),
                .blob(EntryCompression.compress(resource.entries)),
            ])
        try keys.add(resource)
    }

    /// Updates a resource's row, keeping its original FHIR id.
    private mutating func update(_ old: KeyedResource, to version: IndexableVersion) throws {
        var new = old
        new.subject = version.subject
        new.isDeleted = version.isDeleted
        new.entries = try pack(version.entries)
        try db.run(
            """
            UPDATE resources SET version = ?, deleted = ?, last_updated = ?, locator = ?,
                subject = ?, access = ?, method = ?, height = ?, transaction_number = ?, entries = ?
            WHERE id = ?
            """,
            [
                .integer(Int64(clamping: version.version)), .bool(version.isDeleted),
                .integer(version.lastUpdatedMs), .identifier(version.locator),
                .identifier(version.subject), .blob(version.access),
                .int(Int(version.method.rawValue)), .integer(Int64(clamping: version.height)),
                .integer(versions.number(of: version.transaction)),
                .blob(EntryCompression.compress(new.entries)), .integer(old.id),
            ])
        try keys.replace(old, with: new)
    }

    private mutating func erase(_ record: Identifier) throws {
        guard let resource = try find(record).stored?.resource else { return }
        try keys.remove(resource)
        if let fhirId = resource.chosenFHIRId { pendingFHIRIds.insert(fhirId) }
        try versions.erase(resource.id)
    }

    // MARK: Entries

    private mutating func pack(_ entries: [SearchEntry]) throws -> [UInt8] {
        var packed = PackedEntries(capacity: entries.count)
        for entry in entries { packed.add(try pack(entry)) }
        return packed.bytes
    }

    private mutating func pack(_ entry: SearchEntry) throws -> PackedEntry {
        let parameter = try names.number(.parameter, entry.parameter, db)
        switch entry.value {
        case .token(let system, let code):
            let system = try system.map { try names.number(.system, $0, db) } ?? IndexNames.none
            return .token(parameter: parameter, system: system, code: code)
        case .string(let value): return .string(parameter: parameter, value: value)
        case .date(let low, let high, let offsets):
            return .date(parameter: parameter, low: low, high: high, offsets: offsets)
        case .text(let text): return .text(parameter: parameter, text)
        case .group(let entries): return .group(parameter: parameter, PackedGroup.encoded(entries))
        case .reference(let type, let id):
            let type = try type.map { try names.number(.type, $0, db) } ?? IndexNames.none
            return .reference(parameter: parameter, type: type, target: id)
        }
    }
}
