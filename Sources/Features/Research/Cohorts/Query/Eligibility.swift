package import CairnKit
package import Studies

/// A cohort's criteria, for a clinician who looks for the patients themselves.
package struct Eligibility: Sendable {
    private let cohort: Cohort

    /// - Throws: `NodeError` for criteria that are malformed or beyond the study's data.
    package init(criteria: [String], exclude: [String], in study: Study) throws {
        cohort = try Cohort(criteria: criteria, exclude: exclude)
        let count = Statistic(kind: .count, cohort: cohort)
        try CohortQuestion(statistics: [count], milliEpsilon: 1).check(in: study)
    }

    /// The subjects of the living participants who are eligible. A record that is hidden from the
    /// reader neither includes nor excludes anybody, so the result does not give it away.
    package func patients(among participants: Participants, _ reader: RecordReader) throws
        -> Set<Identifier>
    {
        let scope = reader.scope
        func meeting(_ criteria: [Criterion]) throws -> Set<Identifier> {
            try criteria.reduce(participants.subjects) { subjects, criterion in
                let query = IndexQuery(
                    type: criterion.type, clauses: try criterion.compiled().clauses, limit: .max)
                return subjects.intersection(
                    try reader.records.index.rows(query, in: scope).lazy.map(\.data)
                        .compactMap(participants.subject(of:)))
            }
        }
        return try cohort.exclude.reduce(try meeting(cohort.include)) {
            $0.subtracting(try meeting($1))
        }.filter { try !reader.access.isDeceased(subject: $0) }
    }
}
