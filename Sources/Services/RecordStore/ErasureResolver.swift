import ChainStore
import FHIR
package import LedgerCore
import LedgerRuntime
import NodeSupport
import SearchIndex

/// What somebody wants erased.
package enum ErasureTarget: Hashable, Sendable {
    /// `Type/id`, or a record's id.
    case record(String)
    /// All records of a patient, given by FHIR id or record id.
    case subject(String)
}

/// Finds the records that an erasure covers: one with its files and originals, or all of a
/// patient's.
///
/// It makes no access decision and writes no audit event. A request goes through `RecordLookup`.
package struct ErasureResolver: Sendable {
    let records: Records
    private var index: RecordIndex { records.index }
    private var state: LedgerState { records.state }

    /// The records to erase, including deleted ones, sorted by id.
    ///
    /// - Parameter all: include files that other records also reference, which normally stay.
    /// - Throws: `NodeError`: `notFound`; `gone` if it was already erased.
    package func scope(_ target: ErasureTarget, all: Bool = false) async throws -> [VersionRow] {
        let rows: [VersionRow]
        switch target {
        case .record(let text):
            let named = try records.row(named: text, type: nil)
            rows = try withProvenances(index.lineage.repeating(named))
        case .subject(let text):
            let patient = try records.row(named: text, type: "Patient")
            guard let subject = try index.subject(of: patient.record) else {
                rows = [patient]
                break
            }
            let own = try index.records(ofSubject: subject).filter(isOwn)
            rows = own.isEmpty ? [patient] : try own + index.unfiled(dependingOn: own)
        }
        var attached = try await files(of: rows, all: all)
        attached += try records.imports.importNotes(goingWith: rows + attached)
        let following = try index.privateRecords(following: (rows + attached).map(\.record))
            .map(\.row).filter { try state.erasure(of: $0.record) == nil }
        let found = Dictionary(
            (rows + attached + following).map { ($0.record, $0) },
            uniquingKeysWith: { first, _ in first })
        let sorted = found.values.sorted { $0.record < $1.record }
        return all ? sorted : try withoutPending(sorted)
    }

    /// Leaves out records that exist only in the outbox, if their Patient is among `rows`: the
    /// outbox puts a hold on them once that Patient is erased.
    private func withoutPending(_ rows: [VersionRow]) throws -> [VersionRow] {
        let subjects = try rows.filter {
            try $0.type == "Patient" && !state.isOnlyPending($0.record)
        }
        .compactMap { try index.subject(of: $0.record) }
        return try rows.filter {
            try !state.isOnlyPending($0.record)
                || index.subject(of: $0.record).map(subjects.contains) != true
        }
    }

    /// Adds the Provenances that would have no target left. An import's Provenance is erased with
    /// its original file instead.
    private func withProvenances(_ rows: [VersionRow]) throws -> [VersionRow] {
        var all = rows
        var pending = rows
        while let row = pending.popLast() {
            let subjects = [nil, try index.subject(of: row.record)]
            for found in try index.provenances("target", row)
            where !found.row.isImportNote && subjects.contains(found.data.subject) {
                let targets = try index.references("target", of: found.row.record)
                    .compactMap { try index.current(type: $0.type, fhirID: $0.id) }
                guard !all.contains(found.row), targets.allSatisfy(all.contains) else { continue }
                all.append(found.row)
                pending.append(found.row)
            }
        }
        return all
    }

    /// The files of this node that any version of some records names, and the originals from which
    /// they were imported.
    ///
    /// - Parameter all: also those that other records name, too.
    package func files(of rows: [VersionRow], all: Bool = false) async throws -> [VersionRow] {
        let naming = Set(rows.map(\.record))
        var files: [VersionRow] = []
        for row in rows { files += try await self.files(of: row) }
        let attached = try files.filter { file in
            guard !all else { return true }
            let others = try index.found(naming: file).map(\.row)
            // An import's Provenance alone does not keep a study's or document's file.
            let holders = others.filter { !$0.isImportNote }
            return (holders.isEmpty ? others : holders).allSatisfy { naming.contains($0.record) }
        }
        return try attached + records.imports.originals(of: rows).filter(isOwn)
    }

    /// Refuses approval if writes since the request changed its meaning: it would erase another
    /// patient's record or a newly referenced file, or miss a patient's new records.
    ///
    /// - Parameter id: of the requesting transaction.
    package func requireAsAsked(_ rows: [VersionRow], _ id: Digest) async throws {
        guard let asked = try state.place(of: id)?.height else { return }
        let going = Set(rows.map(\.record))
        var changed: [VersionRow] = []
        for row in rows {
            if try await isAnothers(row, since: asked) { changed.append(row) }
            switch row.type {
            case "Binary":
                changed += try index.found(naming: row).map(\.row).filter { naming in
                    try !going.contains(naming.record)
                        && index.places(of: naming.record).contains { $0.place.height > asked }
                }
            case "Patient": changed += try newcomers(about: row, besides: going, since: asked)
            default: break
            }
        }
        guard changed.isEmpty else {
            let names = Set(changed.map(\.reference)).sorted().joined(separator: ", ")
            throw NodeError(
                .conflict, "changed: since the erasure was requested, somebody wrote \(names)",
                hint: "review the changes, refuse this request, and request the erasure again")
        }
    }

    /// Whether a record belonged to another patient at a block height.
    private func isAnothers(_ row: VersionRow, since height: UInt64) async throws -> Bool {
        let places = try index.places(of: row.record)
        // Skip deletions, which only inherit their patient.
        guard places.contains(where: { $0.place.height > height }),
            let asked = places.first(where: { $0.place.height <= height && !$0.row.deleted })
        else { return false }
        return try await records.open(asked.row, for: .rewrite).sidecar.patient
            != index.subject(of: row.record)
    }

    /// A patient's records written after a block, if the erasure covers all older ones. If an older
    /// one is left out, the erasure is taken to be partial on purpose. Private records do not
    /// count, because the node removes them with their patient.
    private func newcomers(
        about patient: VersionRow, besides going: Set<Identifier>, since height: UInt64
    ) throws -> [VersionRow] {
        guard let subject = try index.subject(of: patient.record) else { return [] }
        let left = try index.records(ofSubject: subject).filter { row in
            guard try isOwn(row), !row.isPrivate, !going.contains(row.record) else { return false }
            return try state.erasure(of: row.record) == nil && !state.isOnlyPending(row.record)
                && state.recordGuard(row.record).asked.isEmpty
        }
        let areNew = try left.allSatisfy { row in
            try index.places(of: row.record).allSatisfy { $0.place.height > height }
        }
        return areNew ? left : []
    }

    /// Whether this member is a record's custodian. Its records may refer to copies, or share a
    /// patient with them; only the copies' custodian erases those.
    private func isOwn(_ row: VersionRow) throws -> Bool {
        try state.isOwn(row.record, records.committer.member)
    }

    /// The files of this node that any version of a record names.
    private func files(of row: VersionRow) async throws -> [VersionRow] {
        guard row.type != "Binary" else { return [] }
        // The index knows those of the newest version, which for most records is the only one.
        var names = Set(try index.files(namedBy: row.record))
        let versions = try index.history(record: row.record)
        for version in versions where versions.count > 1 && !version.deleted {
            let stored = try await records.open(version, for: .rewrite)
            guard stored.sidecar.form == .fhirJSON else { continue }
            names.formUnion(Attachments.ids(in: try stored.parsed()))
        }
        return try names.sorted().compactMap { try index.current(type: "Binary", fhirID: $0) }
            .filter(isOwn)
    }
}
