package import FHIR
package import FHIRSearch
package import LedgerCore
package import LedgerRuntime
package import NodeSupport
package import Replication
package import Vault

/// A node's record store: reads, searches and writes versioned, encrypted FHIR resources.
///
/// Its reads make no access decision and write no audit event, so use them only for the node's own
/// work. To read for a caller, use a `RecordReader`.
///
/// ```swift
/// let body = JSONObject(["resourceType": "Patient", "id": "ada", "active": true]).bytes
/// _ = try await records.update(
///     type: "Patient", id: "ada", body: body, WriteRequest(caller: caller, reader: nil))
/// let patient = try await records.read(type: "Patient", id: "ada", for: .rule).parsed()
/// ```
///
/// When writing for a request, pass its reader to the `WriteRequest`; without one, no existing
/// record is hidden from the writer. A write returns once it is durable in the vault and the chain
/// and visible in the state and the index, or, at an offline node, once it is in the outbox.
/// Failures are thrown as `NodeError`.
///
/// Bundles, uploads and signed intents have types of their own, which build on this one.
package final class Records: Sendable {
    package let committer: Committer
    package let index: RecordIndex
    package let vault: Vault
    package let state: LedgerState
    package let reservationKeys: ReservationKeys
    package let reader: LedgerReader
    package let clock: @Sendable () -> UInt64
    package let hearing: QuorumLease

    /// File size limits.
    package let files: FileLimits
    let uploadTable: UploadTable

    /// Maps clinical codes to sensitivity classes.
    package let sensitivity: SensitivityTable
    package let medicineLabels: MedicineLabels

    /// Serialises writes to the same resource.
    package let turns = KeyedMutex()

    /// Most planning attempts for a write. Writes to one resource are serialised, so conflicts come
    /// only from reservations, files and author-built intents.
    static let attemptsMax = 16

    package init(
        _ committer: Committer, _ index: RecordIndex, _ reader: LedgerReader,
        _ hearing: QuorumLease,
        _ configuration: NodeConfiguration
    ) throws {
        self.committer = committer
        self.index = index
        self.reader = reader
        vault = committer.vault
        state = committer.engine.state
        reservationKeys = committer.reservationKeys
        clock = committer.clock
        self.hearing = hearing
        files = configuration.files
        let medicineLabels = MedicineLabels()
        var rules = try SensitivityFile.read(configuration.directory)
        rules.classesOfMedicine = { medicineLabels.classes(of: $0) }
        self.medicineLabels = medicineLabels
        sensitivity = rules
        uploadTable = try UploadTable(committer.vault)
        reservationKeys.skip(LostWrites(lost: index.lost, reader: reader, member: committer.member))
    }

    /// The queue of records that are waiting to be filed under a patient.
    package var unfiled: UnfiledRecords { committer.indexer.grown.unfiled }

    /// Grows with every indexed block and, at a node with an outbox, with every pending write. For
    /// caches of what the index says.
    package var revision: UInt64 {
        get throws {
            let indexer = committer.indexer
            return try (index.appliedHeight ?? 0)
                + (indexer.queue == nil ? 0 : indexer.changes.sequence)
        }
    }

    // MARK: Collaborators

    package var moves: RecordMoves { RecordMoves(index: index, keystore: vault.keystore) }
    package var imports: ImportedFiles { ImportedFiles(index: index, moves: moves) }
    var replays: IdempotentReplay { IdempotentReplay(records: self) }
    package var uploads: UploadService { UploadService(records: self) }
    package var erasure: ErasureResolver { ErasureResolver(records: self) }
    package var contexts: ContextResolver { ContextResolver(index: index) }

    // MARK: Reading

    /// The newest version of a resource.
    ///
    /// - Throws: `notFound`, or `gone` where it was deleted.
    package func read(type: String, id: String, for reason: SystemAccess) async throws
        -> StoredVersion
    {
        guard let row = try index.current(type: type, fhirID: id) else {
            throw try state.missing(type, id)
        }
        guard !row.deleted else { throw NodeError(deleted: row) }
        return try await open(row, for: reason)
    }

    /// One version of a resource.
    package func read(
        type: String, id: String, version: String, for reason: SystemAccess
    ) async throws -> StoredVersion {
        guard let current = try index.current(type: type, fhirID: id) else {
            throw try state.missing(type, id)
        }
        let row = try self.row(current, version: version)
        guard !row.deleted else {
            throw NodeError(.gone, "this version is a deletion and has no content")
        }
        return try await open(row, for: reason)
    }

    /// Up to `count` versions of a resource, newest first, with numbers below `before` and written
    /// at or after `sinceMs`, that were the newest at some moment of `currentMs`.
    package func history(
        type: String, id: String, count: Int, before: UInt32? = nil, sinceMs: Int64? = nil,
        currentMs: ClosedRange<Int64> = Int64.min...Int64.max
    ) async throws -> HistoryPage {
        guard let current = try index.current(type: type, fhirID: id) else {
            return HistoryPage(erased: try state.erased(type, id))
        }
        let rows = try index.history(record: current.record, sinceMs: sinceMs, currentMs: currentMs)
        return try await history(of: rows, count: count, before: before)
    }

    /// A page of these versions of one record, which are given newest first.
    package func history(
        of rows: [VersionRow], count: Int, before: UInt32?, isDecided: Bool = false,
        room: ResponseMemoryBudget? = nil
    ) async throws -> HistoryPage {
        let asked = rows.filter { $0.version < before ?? .max }.prefix(max(1, count))
        let page = asked.prefix(try await fitting(Array(asked), room))
        let next = page.last.flatMap { last in
            rows.contains { $0.version < last.version } ? last.version : nil
        }
        await bring(page.filter { !$0.deleted })
        var versions = [HistoryEntry]()
        for row in page {
            versions.append(try await historyEntry(row, isDecided: isDecided, room: room))
        }
        return HistoryPage(
            versions: versions, total: rows.count, nextCursor: next.map { String($0) })
    }

    /// One page of the records that match a query.
    package func search(_ query: SearchQuery) async throws -> SearchPage {
        let page = try index.page([query.indexQuery], in: RecordIndex.everything)
        return SearchPage(
            versions: try await open(page.found.map(\.row), for: .rule), total: page.total,
            nextCursor: page.nextCursor,
            sealedDocuments: try index.sealedDocuments(query.indexQuery, in: RecordIndex.everything)
        )
    }

    /// Decrypts search results, skipping records that were erased after the index was queried.
    package func open(
        _ rows: [VersionRow], for reason: SystemAccess, isDecided: Bool = false,
        room: ResponseMemoryBudget? = nil
    ) async throws -> [StoredVersion] {
        await bring(rows)
        var versions = [StoredVersion]()
        for row in rows {
            do {
                versions.append(try await open(row, for: reason, isDecided: isDecided, room: room))
            } catch let error as NodeError where error.code == .gone { continue }
        }
        return versions
    }

    /// The index row of a version, given its number as text.
    package func row(_ current: VersionRow, version: String) throws -> VersionRow {
        guard let number = UInt32(version), String(number) == version,
            let row = try index.version(record: current.record, number)
        else { throw NodeError.noVersion(of: current.type) }
        return row
    }

    /// The newest version of a record, named by `Type/id`, its id of that type, or its ledger id.
    package func row(named text: String, type: String?) throws -> VersionRow {
        // Many clients choose FHIR ids that look like record ids.
        if let type, let row = try index.current(type: type, fhirID: text) { return row }
        if let record = Identifier(hex: text) {
            guard let row = try index.current(record: record), !row.isPrivate else {
                throw try state.missing(type ?? "record", text)
            }
            return row
        }
        let parts = text.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        let (kind, id) = parts.count == 2 ? (parts[0], parts[1]) : (type ?? "", text)
        guard parts.count <= 2, type == nil || type == kind,
            let row = try index.current(type: kind, fhirID: id)
        else { throw try state.missing(type ?? "record", id) }
        return row
    }

    /// Prefetches the remote fragments of versions in parallel. Failures surface when the versions
    /// are opened.
    package func bring(_ rows: [VersionRow]) async {
        if rows.count > 1 { await vault.bring(rows.map(\.locator)) }
    }

    /// Opens one version: sidecar, and the content unless it is a file, which is streamed.
    ///
    /// - Parameters:
    ///   - isDecided: whether access was already granted, so a copy needs no quorum lease.
    ///   - room: the response's memory budget.
    ///   - inForce: shares just found to be in force.
    package func open(
        _ row: VersionRow, for _: SystemAccess, isDecided: Bool = false,
        room: ResponseMemoryBudget? = nil,
        inForce: Set<Digest> = []
    ) async throws -> StoredVersion {
        do {
            if row.type == "Binary" {
                let sidecar = try Sidecar(bytes: try await vault.openSidecar(row.locator))
                try requireShared(sidecar, isDecided: isDecided)
                if sidecar.form.isFile {
                    return StoredVersion(row: row, sidecar: sidecar, content: [])
                }
            }
            let opened = try await content(of: row, room)
            let sidecar = try Sidecar(bytes: opened.sidecar)
            try requireShared(sidecar, isDecided: isDecided, inForce: inForce)
            return StoredVersion(row: row, sidecar: sidecar, content: opened.content)
        } catch {
            // An erasure destroys the keys just before the index row.
            if let erasure = try state.erasure(of: row.record) { throw NodeError(erased: erasure) }
            if try isWithdrawnCopy(row) {
                throw NodeError(.gone, "this record is no longer shared", hint: "ask its custodian")
            }
            throw VaultProblem.error(error)
        }
    }

    /// Whether a copy lost its key since the index was asked, as it does when it leaves its share.
    private func isWithdrawnCopy(_ row: VersionRow) throws -> Bool {
        guard try !vault.keystore.keeps(row.locator) else { return false }
        return try index.found(record: row.record).map { $0.data.share != nil } ?? true
    }

    /// Reads a version, waiting for memory budget if it is large.
    private func content(of row: VersionRow, _ room: ResponseMemoryBudget?) async throws
        -> OpenedVersion
    {
        if let make = room?.make {
            let small = try await vault.open(row.locator, atMost: ResponseMemoryBudget.smallBytes)
            if let small { return small }
            try await make(try vault.contentSize(row.locator))
        }
        return try await vault.open(row.locator)
    }

    /// Throws if a copy's share has ended, or if that cannot be ruled out because the quorum lease
    /// has expired.
    package func requireShared(_ sidecar: Sidecar, isDecided: Bool, inForce: Set<Digest> = [])
        throws
    {
        try state.requireShared(sidecar, nowMs: clock(), inForce: inForce)
        // Break-glass access needs no quorum lease.
        if !isDecided, let origin = sidecar.origin, let silence = hearing.silence,
            try state.share(origin.share)?.isByEmergency != true
        {
            throw silence
        }
    }
}

extension NodeError {
    /// The error for reading a deleted resource.
    package init(deleted row: VersionRow) {
        self.init(
            .gone, "this \(row.type) was deleted",
            hint: "its earlier versions are in \(row.reference)/_history")
    }

    /// There is no version with this number.
    package static func noVersion(of type: String) -> NodeError {
        NodeError(.notFound, "there is no such version of this \(type)")
    }
}

/// A decrypted version of a record, with its index row and metadata.
package struct StoredVersion: Sendable {
    package let row: VersionRow
    package let sidecar: Sidecar
    /// As the author sent it; empty for a file, which `Records.stream` gives in pieces.
    package let content: [UInt8]

    package init(row: VersionRow, sidecar: Sidecar, content: [UInt8]) {
        self.row = row
        self.sidecar = sidecar
        self.content = content
    }

    /// The resource as it is served, with the server's id, version, time and resolved references.
    package func served() throws -> [UInt8] { try sidecar.served(content) }

    /// The served resource, parsed.
    package func parsed() throws -> JSONView { try JSONDocument(parsing: try served()).root }
}

/// A page of search results.
package struct SearchPage: Sendable {
    package var versions: [StoredVersion]
    package let total: Int?
    package let nextCursor: String?
    /// Why copies of other members' records are withheld; `nil` if none are.
    package var withheld: NodeError?
    /// The number of the searched patients' end-to-end encrypted documents, which might also match.
    /// First page only.
    package let sealedDocuments: Int
    /// Whether it covers only the caller's own patients, whether or not others would match.
    package var isOfOwnPatients = false
    /// Matches that cannot be read at the moment.
    package var unread: [VersionRow] = []
    /// By `_include` and `_revinclude`.
    package var included: [StoredVersion] = []
    /// As in `SearchQuery`: the parts of the resources that are wanted.
    package var summary: String?
    package var elements: [String]?

    package init(
        versions: [StoredVersion], total: Int?, nextCursor: String?, withheld: NodeError? = nil,
        sealedDocuments: Int, unread: [VersionRow] = []
    ) {
        self.versions = versions
        self.total = total
        self.nextCursor = nextCursor
        self.withheld = withheld
        self.sealedDocuments = sealedDocuments
        self.unread = unread
    }

}

/// One version in a record's history; a deletion has no content.
package struct HistoryEntry: Sendable {
    package let row: VersionRow
    package var stored: StoredVersion?
    /// Whether it is the first version, or the first after a deletion.
    package let isCreation: Bool
}

/// A page of a history.
package struct HistoryPage: Sendable {
    package let versions: [HistoryEntry]
    /// `nil` where the versions were not counted.
    package let total: Int?
    /// The `_cursor` of the next page; for one resource, the version below which it goes on.
    package let nextCursor: String?
    /// The erasure that removed the record and all its versions.
    package var erasure: ErasedRecord?

    package init(
        versions: [HistoryEntry], total: Int?, nextCursor: String?, erasure: ErasedRecord? = nil
    ) {
        self.versions = versions
        self.total = total
        self.nextCursor = nextCursor
        self.erasure = erasure
    }

}
