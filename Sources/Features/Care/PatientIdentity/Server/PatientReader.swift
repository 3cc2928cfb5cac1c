package import CairnKit

/// Shows Patients, their links and their likely duplicates. Hidden ones are left out, and each that
/// is returned was audited.
package struct PatientReader: Sendable {
    let reader: RecordReader
    private var links: PatientLinks { reader.access.links }

    /// Audits and opens a Patient; `nil` where the caller may not see it.
    func show(_ patient: IndexedPatient, as kind: AccessNote.Kind) async throws -> ShownPatient? {
        guard try reader.authorize(kind, patient.found) else { return nil }
        let stored = try await reader.opened(patient.found.row)
        return ShownPatient(
            patient: patient, stored: stored, resource: try stored.parsed(),
            member: try reader.access.memberName(patient.member))
    }

    /// The same by FHIR id.
    ///
    /// - Throws: as a read does.
    func show(patient id: String) async throws -> ShownPatient {
        let stored = try await reader.read(type: "Patient", id: id)
        guard let patient = try links.index.patient(stored.row.record) else {
            throw NodeError(
                .unavailable, "this Patient is not indexed for matching yet",
                hint: "try again when the node has finished reindexing")
        }
        return ShownPatient(
            patient: patient, stored: stored, resource: try stored.parsed(),
            member: try reader.access.memberName(patient.member))
    }

    /// The people whom the caller may see and who may be this Patient, the best first. Each is
    /// audited.
    ///
    /// - Parameter patient: a Patient resource, which need not be stored or complete.
    package func likelyDuplicates(of patient: JSONView) async throws -> [PatientMatch] {
        // More than anyone compares at a registration desk.
        try await open(try people(matching: Demographics(patient), atMost: 10))
    }

    /// Whether a patient of this member whom the caller may not see is likely this Patient.
    package func hasHiddenDuplicate(of patient: JSONView) throws -> Bool {
        try links.index.candidates(for: Demographics(patient), in: .whole).contains {
            try $0.grade != .possible && $0.patient.found.data.share == nil
                && !reader.mayRead($0.patient.found)
        }
    }

    /// One candidate for each person: the Patient in use at this member, with the best grade among
    /// that person's Patients.
    func people(matching demographics: Demographics, atMost count: Int) throws -> [Candidate] {
        let links = links
        var people = [Candidate]()
        var seen = Set<Identifier>()
        for candidate in try links.index.candidates(for: demographics, in: reader.scope)
        where people.count < count && !seen.contains(candidate.patient.record) {
            let person = links.mayHaveLinks ? try links.person(of: candidate.patient.record) : []
            seen.formUnion(person.map(\.record))
            let inUse = try ([candidate.patient] + person.filter { try reader.mayRead($0.found) })
                .min { $0.precedence < $1.precedence }
            people.append(
                Candidate(
                    patient: inUse ?? candidate.patient, comparison: candidate.comparison,
                    grade: candidate.grade))
        }
        return people
    }

    func open(_ candidates: [Candidate]) async throws -> [PatientMatch] {
        if candidates.isEmpty { reader.trail.add(AccessNote(.listing, of: nil, nil)) }
        await reader.bring(candidates.map(\.patient.found.row))
        var matches: [PatientMatch] = []
        for candidate in candidates {
            guard let shown = try await show(candidate.patient, as: .listing) else { continue }
            matches.append(
                PatientMatch(
                    stored: shown.stored, grade: candidate.grade, score: candidate.comparison.score,
                    name: shown.name, details: shown.details))
        }
        return matches
    }

    /// The linked Patients that the caller may see, then those that staff unlinked. Audited.
    func relations(of patient: IndexedPatient) async throws -> [Relation] {
        let around = try links.neighbourhood(of: [patient.record])
        let person = around.graph.person(of: patient.record)
        let unlinked = around.decisions.values.filter { !$0.isSame }.map(\.pair)
            .filter { person.contains($0.first) || person.contains($0.second) }
            .flatMap { [$0.first, $0.second] }
        var relations: [Relation] = []
        for record in person.sorted() + Set(unlinked).subtracting(person).sorted()
        where record != patient.record {
            guard let other = try links.index.patient(record), try reader.mayRead(other.found),
                let shown = try await show(other, as: .listing)
            else { continue }
            let basis = around.basis(between: patient.record, and: record)
            relations.append(Relation(other: shown, basis: basis))
        }
        return relations
    }

    /// Audits and opens both Patients of each pair.
    func show(_ pairs: some Sequence<QueuedPair>) async throws
        -> [(pair: QueuedPair, one: ShownPatient, other: ShownPatient)]
    {
        var shown: [(QueuedPair, ShownPatient, ShownPatient)] = []
        for pair in pairs {
            guard let one = try await show(pair.one, as: .listing),
                let other = try await show(pair.other, as: .listing)
            else { continue }
            shown.append((pair, one, other))
        }
        return shown
    }
}

extension RecordReader {
    package var patients: PatientReader { PatientReader(reader: self) }
}
