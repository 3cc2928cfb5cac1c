import CairnKit

/// Keeps what somebody signs during a merge from outlasting it on another person's chart.
///
/// An objection is filed with the Patient that names its signer, so it stays with her. A consent
/// must be filed with the survivor, whose records it is to open, and so lapses with the merge.
final class MergedConsents: Sendable {
    private struct Watched: Hashable {
        let id: Digest
        let signer, patient: Identifier
    }

    private let records: Records
    /// The consents whose signer their Patient does not name, under each Patient of the merge.
    private let watched = Mutex<[Identifier: Set<Watched>]>([:])
    private let lapsed = Mutex<Set<Digest>>([])

    init(_ records: Records) { self.records = records }

    /// The Patient with which a rule is filed.
    func holder(of draft: ConsentDraft, about patient: VersionRow, by person: Identifier) throws
        -> VersionRow
    {
        let index = records.index
        let merged = try index.merged(with: patient)
        guard !merged.isEmpty, let subject = try index.subject(of: patient.record) else {
            return patient
        }
        var wanted = draft.forbids ? try records.subjects(naming: person, mergedWith: subject) : []
        // A rule can name only the records of its own Patient.
        if let named = draft.records.first {
            let row = try records.row(named: named, type: nil)
            wanted = [try index.subject(of: row.record)].compactMap(\.self)
        }
        guard !wanted.contains(subject) else { return patient }
        return merged.first { $0.data.subject.map(wanted.contains) == true }?.row ?? patient
    }

    /// Whether the merge under which a consent was signed has been undone.
    func hasLapsed(_ id: Digest) -> Bool { lapsed.withLock { $0.contains(id) } }

    /// Takes note of a basis in force.
    ///
    /// - Returns: its id, if it has lapsed already.
    func watch(_ id: Digest, _ basis: WireBasisState, about patient: Identifier) throws -> [Digest]
    {
        guard [Capacity.patient, .guardian].map(\.rawValue).contains(basis.opened.capacity),
            basis.opened.kind == AccessRule.Kind.consent.rawValue,
            let signer = Identifier(basis.opener),
            let row = try records.index.current(record: patient), try !names(signer, patient)
        else { return [] }
        let consent = Watched(id: id, signer: signer, patient: patient)
        let merged = try records.index.merged(with: row).map(\.row.record)
        watched.withLock { watched in
            for record in merged.isEmpty ? [] : [patient] + merged {
                watched[record, default: []].insert(consent)
            }
        }
        return try review([consent])
    }

    /// The consents that lapse because a transaction has changed a merged Patient.
    func lapsing(after intent: Intent) throws -> [Digest] {
        guard intent.contract == Contracts.Name.records.rawValue,
            watched.withLock({ !$0.isEmpty })
        else { return [] }
        let written = try RecordsCommand.writes(intent.command).map(\.record)
        let affected = watched.withLock { watched in written.flatMap { watched[$0] ?? [] } }
        for subject in try affected.compactMap({ try records.index.subject(of: $0.patient) }) {
            // The rules of a guardian end with the guardianship.
            records.committer.indexer.changes.noteGuardian(of: subject)
        }
        return try review(affected)
    }

    /// A signer without any Patient has only lost her account, and her consent stands.
    private func review(_ consents: [Watched]) throws -> [Digest] {
        let gone = try consents.filter { consent in
            guard let basis = try records.state.basis(consent.id),
                basis.opened.capacity == Capacity.patient.rawValue
            else { return false }
            let own = try records.patients(ofPerson: consent.signer).map(\.record)
            return !own.isEmpty && !own.contains(consent.patient)
        }.map(\.id)
        lapsed.withLock { $0.formUnion(gone) }
        return gone
    }

    private func names(_ person: Identifier, _ patient: Identifier) throws -> Bool {
        try records.index.ask { try $0.entries(patient) }.contains(
            SearchEntry("identifier", .token(system: Records.personSystem, code: "\(person)")))
    }
}
