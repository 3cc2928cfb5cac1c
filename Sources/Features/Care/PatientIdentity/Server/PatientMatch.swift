package import CairnKit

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

extension IndexedPatient {
    var isReplaced: Bool { !registration.replacedBy.isEmpty }

    /// The lowest stands for a person: this member's Patient that no other replaces.
    var precedence: Int { (isCopy ? 2 : 0) + (isReplaced ? 1 : 0) }
}
