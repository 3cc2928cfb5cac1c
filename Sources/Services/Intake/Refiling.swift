package import FHIR
import Identity
import LedgerCore
import NodeSupport
package import RecordStore

/// An importer whose records name many files, which it rewrites when such a record is moved.
package protocol Refiler: Sendable {
    /// Whether a record is one of those.
    func refiles(_ stored: StoredVersion) throws -> Bool

    /// Replaces each of `Refiling.files` in the record, in one or more commits.
    func refile(_ refiling: inout Refiling) async throws
}

/// A moved study or document whose files are withheld, because they may name its former patient.
package struct Refiling: Sendable {
    /// The record's newest version.
    package private(set) var stored: StoredVersion
    /// The ids of the Binaries to replace.
    package let files: Set<String>
    /// The Patient whose record it is now.
    package let patient: JSONView
    /// `nil` if the former patient was erased.
    let former: VersionRow?
    package let records: Records
    let caller: Caller
    let patientReference: String

    /// `nil` if nothing is to be done.
    init?(_ record: Identifier, _ records: Records, by caller: () throws -> Caller) async throws {
        let index = records.index
        func patient(_ subject: Identifier?) throws -> VersionRow? {
            try subject.flatMap { try index.records(ofSubject: $0, type: "Patient").first }
                .flatMap { $0.deleted ? nil : $0 }
        }
        guard let found = try index.found(record: record), !found.row.deleted,
            let owner = try patient(found.data.subject)
        else { return nil }
        var formerSubject: Identifier?
        let files = try index.files(namedBy: record).filter { id in
            guard let file = try index.current(type: "Binary", fhirID: id), !file.deleted,
                let subject = try records.moves.formerPatient(in: file, of: found)
            else { return false }
            formerSubject = subject
            return true
        }
        guard !files.isEmpty else { return nil }
        self.files = Set(files)
        self.records = records
        self.caller = try caller()
        former = try patient(formerSubject)
        patientReference = owner.reference
        stored = try await records.open(found.row, for: .rewrite)
        self.patient = try await records.open(owner, for: .rewrite).parsed()
    }

    /// Writes the record's next version. The files that it drops stay withheld, and a Provenance
    /// ensures that they are erased with either patient.
    ///
    /// - Parameters:
    ///   - dropped: `Binary/id` of those files.
    ///   - entries: further entries of the transaction.
    ///   - contents: the bytes of those entries' Binaries, by `fullUrl`.
    package mutating func commit(
        _ resource: some JSONWritable, dropping dropped: [String], adding entries: [JSONObject],
        contents: [String: [UInt8]]
    ) async throws {
        let row = stored.row
        let all =
            entries + [
                .updating(row.reference, with: resource, etag: row.etag),
                provenance(of: dropped, [former?.reference, row.reference].compactMap { $0 }),
            ]
        _ = try await BundleProcessor(records, WriteRequest(caller: caller, reader: nil))
            .transaction(
                JSONObject.transaction(all).bytes, files: contents)
        stored = try await records.open(
            try records.index.current(record: row.record) ?? row, for: .rewrite)
    }

    /// Stores a file ahead of the commit that names it, and returns its reference.
    ///
    /// - Parameter old: the reference that it replaces, by which a repeated attempt finds it.
    package func upload(_ file: LargeFile, mediaType: String, replacing old: String) async throws
        -> String
    {
        var input = ImportInput([], source: "")
        input.large = file
        let name = Filing.name(Array(old.utf8) + patient.rawBytes)
        let copy = Original(name: name, mediaType: mediaType, sizeBytes: file.sizeBytes)
        try await copy.upload(input, records, WriteRequest(caller: caller, reader: nil))
        return copy.reference
    }

    /// The entry of a Provenance that ties files to the records which they contain.
    func provenance(of files: [String], _ targets: [String]) -> JSONObject {
        let facts = ["\(stored.row.record)", stored.row.etag] + files + targets
        return .putting(
            "Provenance", id: Records.importPrefix + Filing.name(Array(facts.joined().utf8)),
            records.provenance(
                of: targets, .concept(ImportFormat.activities, "refile", "Refiling"),
                by: caller.person,
                entities: files.map { ImportTransaction.entity($0, JSONObject(["url": $0])) }))
    }
}

extension JSONView {
    /// This value with others in place of some of its parts, which must not overlap.
    package func replacing(_ parts: [(old: JSONView, new: JSONObject)]) throws -> JSONView {
        let edits = parts.map {
            Edit(
                offset: $0.old.range.lowerBound - range.lowerBound, deleted: $0.old.range.count,
                inserted: $0.new.bytes)
        }
        let bytes = try Edits.apply(edits.sorted { $0.offset < $1.offset }, to: Array(rawBytes))
        return try JSONDocument(parsing: bytes).root
    }

}
