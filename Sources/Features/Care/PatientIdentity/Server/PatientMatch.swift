import AccessAudit
package import AccessPolicy
import Contracts
package import FHIR
import LedgerCore
import NodeSupport
package import RecordStore
import SearchIndex

/// A Patient that may be the person asked for.
package struct PatientMatch: Sendable {
    package let stored: StoredVersion
    package let grade: MatchGrade
    /// From 0 to 1.
    package let score: Double
    let name: String
    let details: String

    /// Name, birth date and address in one line.
    package var summary: String { details.isEmpty ? name : "\(name), \(details)" }
    package var row: VersionRow { stored.row }
    /// Whether another member is its custodian.
    package var isCopy: Bool { stored.sidecar.origin != nil }
}

/// A Patient of the index with how it compares.
struct Candidate: Sendable {
    let patient: IndexedPatient
    let comparison: Comparison
    let grade: MatchGrade

    /// The Patients that reach a grade, the best first.
    static func ranked(_ patients: [IndexedPatient], _ demographics: Demographics) -> [Candidate] {
        patients.compactMap { other in
            let comparison = Comparison(demographics, other.registration.demographics)
            return comparison.grade.map {
                Candidate(patient: other, comparison: comparison, grade: $0)
            }
        }.sorted {
            ($1.comparison.score, $0.patient.record) < ($0.comparison.score, $1.patient.record)
        }
    }
}

extension IdentityIndex {
    /// The Patients within a scope that reach a grade, the best first.
    func candidates(for demographics: Demographics, in scope: IndexScope) throws -> [Candidate] {
        Candidate.ranked(try block(of: demographics, in: scope).compactMap(patient), demographics)
    }
}

extension RecordReader {
    var links: PatientLinks { access.services[PatientLinks.self] }

    /// Decides without an audit event, for what is not shown.
    func mayRead(_ patient: IndexedPatient) throws -> Bool {
        try judge(patient.found, .read).decision.isPermitted
    }

    /// The people whom the caller may see and who may be this Patient, the best first. Each is
    /// audited.
    ///
    /// - Parameter patient: a Patient resource, which need not be stored or complete.
    package func likelyDuplicates(of patient: JSONView) async throws -> [PatientMatch] {
        // More than anyone compares at a registration desk.
        try await open(try people(matching: Demographics(patient), atMost: 10))
    }

    /// One candidate for each person: the best grade of their Patients, under the one in use here.
    func people(matching demographics: Demographics, atMost count: Int) throws -> [Candidate] {
        let links = links
        var (people, seen) = ([Candidate](), Set<Identifier>())
        for candidate in try links.index.candidates(for: demographics, in: scope)
        where people.count < count && !seen.contains(candidate.patient.record) {
            let person = links.mayHaveLinks ? try links.person(of: candidate.patient.record) : []
            seen.formUnion(person.map(\.record))
            let inUse = try ([candidate.patient] + person.filter(mayRead))
                .min { $0.precedence < $1.precedence }
            people.append(
                Candidate(
                    patient: inUse ?? candidate.patient, comparison: candidate.comparison,
                    grade: candidate.grade))
        }
        return people
    }

    func open(_ candidates: [Candidate]) async throws -> [PatientMatch] {
        if candidates.isEmpty { trail.add(AccessNote(.listing, of: nil, nil)) }
        await bring(candidates.map(\.patient.found.row))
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
}

extension IndexedPatient {
    var isReplaced: Bool { !registration.replacedBy.isEmpty }

    /// The lowest stands for a person: this member's Patient that no other replaces.
    fileprivate var precedence: Int { (isCopy ? 2 : 0) + (isReplaced ? 1 : 0) }
}
