import CairnKit
import Sharing

/// The reads and writes of corrections, as the caller: each is decided, and what is opened is
/// audited.
struct CorrectionAccess {
    let reader: RecordReader
    private var index: RecordIndex { reader.records.index }

    /// Whether the caller's roles and the access decision let them correct a record.
    func mayCorrect(_ row: VersionRow) throws -> Bool {
        guard Correction.isAllowed(reader.request.caller, type: row.type),
            let found = try index.found(record: row.record), found.data.share == nil
        else { return false }
        return try reader.judge(found, .write).decision.isPermitted
    }

    /// The Provenances of some records' corrections that the caller may read, the oldest first.
    func provenances(of rows: [VersionRow]) async throws -> [StoredVersion] {
        let targets = rows.map { ReferenceMatch(type: $0.type, id: $0.fhirID) }
        let query = IndexQuery(
            type: "Provenance",
            clauses: [.reference(parameter: "target", anyOf: targets), .isCorrection],
            limit: .max)
        return try await reader.opening(try index.rows(query, in: reader.scope)) { stored in
            // Every Provenance names its Patient, without a version.
            let prefixes = rows.map { "\($0.reference)/_history/" }
            let isMeant = try stored.parsed().references("target").contains { target in
                prefixes.contains { target.literal?.hasPrefix($0) ?? false }
            }
            return isMeant ? stored : nil
        }
    }

    /// Writes the entries of a transaction as the caller.
    @discardableResult
    func write(_ entries: [JSONObject]) async throws -> [VersionRow] {
        let request = WriteRequest(caller: reader.request.caller, reader: reader)
        return try await BundleProcessor(reader.records, request).write(entries).compactMap(\.row)
    }

    /// A record by its ledger id; `nil` alike where it is unknown, deleted or hidden.
    func readable(_ record: Identifier?) throws -> FoundRecord? {
        try record.flatMap { try index.current(record: $0) }
            .flatMap { try reader.referenced(type: $0.type, id: $0.fhirID) }
    }

    /// Opens a Patient for their name.
    func name(ofPatient found: FoundRecord?) async throws -> String? {
        guard let found else { return nil }
        return try await reader.read(type: "Patient", id: found.row.fhirID).parsed()["name"]?
            .humanName
    }

    /// The records that move with a document: those that were read or computed from it, and that no
    /// other import repeats.
    func entries(importedFrom document: StoredVersion) async throws -> [StoredVersion] {
        guard document.row.type == "DocumentReference" else { return [] }
        func isDocument(_ reference: (type: String, id: String)) -> Bool {
            reference == (document.row.type, document.row.fhirID)
        }
        let own = Set(
            try index.provenances("target", document.row).map(\.row).filter(\.isImportNote)
                + index.provenances("entity", document.row).map(\.row))
        let targets = try own.flatMap { try index.references("target", of: $0.record) }
            .filter { !isDocument($0) }
            .compactMap { try reader.referenced(type: $0.type, id: $0.id) }
            .filter { $0.data.subject == document.sidecar.patient && $0.data.share == nil }
        var entries: [StoredVersion] = []
        for row in Set(targets.map(\.row)).sorted(by: { $0.record < $1.record }) where !row.deleted
        {
            let isEntry =
                try row.fhirID.hasPrefix(Records.entryPrefix)
                || index.references("derived-from", of: row.record).contains(where: isDocument)
            let isRepeated = try index.provenances("target", row).map(\.row).contains { other in
                try !own.contains(other)
                    && index.references("entity", of: other.record).contains {
                        ["Binary", "DocumentReference"].contains($0.type)
                    }
            }
            guard isEntry, !isRepeated else { continue }
            let entry = try await reader.read(type: row.type, id: row.fhirID)
            if Reassignment.isMovable(try entry.parsed()) { entries.append(entry) }
        }
        return entries
    }

    /// Reports to their home members that the caller is shown some requests.
    func noteRead(of requests: [CorrectionRequest]) throws {
        for origin in requests.compactMap(\.content.origin).compactMap({ Identifier(hex: $0) }) {
            try SharedValue.noteRead(of: origin, reader)
        }
    }
}

extension RecordReader {
    var corrections: CorrectionAccess { CorrectionAccess(reader: self) }
}
