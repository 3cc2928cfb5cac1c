import ChainStore
import FHIR
package import LedgerCore
import LedgerRuntime
import NodeSupport

/// Which records an erasure takes: one with its files and originals, or everything of a patient.
extension Records {
    /// What somebody wants erased.
    package enum ErasureTarget: Hashable, Sendable {
        /// `Type/id`, or a record's id.
        case record(String)
        /// A patient's FHIR id, or the id of their record: all that is said about them.
        case subject(String)
    }

    /// The records that go, by id; deleted ones too.
    ///
    /// - Parameter all: also files that other records name, too, and that stay with these.
    /// - Throws: `NodeError`: `notFound`; `gone` where it was erased before.
    package func erasureScope(
        _ target: ErasureTarget, all: Bool = false
    ) async throws -> [VersionRow] {
        let rows: [VersionRow]
        switch target {
        case .record(let text): rows = [try row(named: text, type: nil)]
        case .subject(let text):
            let patient = try row(named: text, type: "Patient")
            guard let subject = try index.subject(of: patient.record) else {
                rows = [patient]
                break
            }
            let own = try index.records(ofSubject: subject).filter(isOwn)
            rows = own.isEmpty ? [patient] : own
        }
        var attached = try await files(of: rows, all: all)
        attached += try importNotes(goingWith: rows + attached)
        let following = try index.privateRecords(following: (rows + attached).map(\.record))
            .map(\.row).filter { try state.erasure(of: $0.record) == nil }
        let found = Dictionary(
            (rows + attached + following).map { ($0.record, $0) },
            uniquingKeysWith: { first, _ in first })
        return found.values.sorted { $0.record < $1.record }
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
            // A study's or document's file does not stay for the sake of its Provenance.
            let holders = others.filter { !$0.isImportNote }
            return (holders.isEmpty ? others : holders).allSatisfy { naming.contains($0.record) }
        }
        return try attached + originals(of: rows).filter(isOwn)
    }

    /// Refuses to approve where what was asked for means something else by now: it would take what
    /// is another patient's or what another record names, or leave a part of a patient behind.
    ///
    /// - Parameter id: of the transaction that asked.
    package func requireAsAsked(_ rows: [VersionRow], _ id: Digest) async throws {
        guard let asked = try state.store.transaction(id)?.height else { return }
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
                .conflict, "changed: since the erasure was requested, others wrote \(names)",
                hint: "review the changes, refuse this request, and request the erasure again")
        }
    }

    /// Whether a record was about somebody else when a block was made.
    private func isAnothers(_ row: VersionRow, since height: UInt64) async throws -> Bool {
        let places = try index.places(of: row.record)
        // A deletion says nothing of its own.
        guard places.contains(where: { $0.place.height > height }),
            let asked = places.first(where: { $0.place.height <= height && !$0.row.deleted })
        else { return false }
        return try await open(asked.row).sidecar.patient != index.subject(of: row.record)
    }

    /// What came about a patient after a block, where all goes that there was then. Where some of
    /// that stays, somebody wants it so.
    private func newcomers(
        about patient: VersionRow, besides going: Set<Identifier>, since height: UInt64
    ) throws -> [VersionRow] {
        guard let subject = try index.subject(of: patient.record) else { return [] }
        let left = try index.records(ofSubject: subject).filter { row in
            guard try isOwn(row), !going.contains(row.record) else { return false }
            return try state.erasure(of: row.record) == nil
                && state.recordGuard(row.record).asked.isEmpty
        }
        let areNew = try left.allSatisfy { row in
            try index.places(of: row.record).allSatisfy { $0.place.height > height }
        }
        return areNew ? left : []
    }

    /// Whether this member keeps a record. Own ones may name copies, and patients of whom there are
    /// copies; their custodian erases those.
    private func isOwn(_ row: VersionRow) throws -> Bool {
        let custodian = try state.record(row.record).flatMap { Identifier($0.custodian) }
        return custodian == nil || custodian == committer.member
    }

    package func row(named text: String, type: String?) throws -> VersionRow {
        // Many clients give ids of their own that look like a record's.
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

    /// The files of this node that any version of a record names.
    private func files(of row: VersionRow) async throws -> [VersionRow] {
        guard row.type != "Binary" else { return [] }
        var names = Set<String>()
        for version in try index.history(record: row.record) where !version.deleted {
            let stored = try await open(version)
            guard stored.sidecar.form == .fhirJSON else { continue }
            names.formUnion(
                Attachments.ids(in: try JSONDocument(parsing: try stored.served()).root))
        }
        return try names.sorted().compactMap { try index.current(type: "Binary", fhirID: $0) }
            .filter(isOwn)
    }
}
