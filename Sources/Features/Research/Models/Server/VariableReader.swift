import CairnKit
import Cohorts

/// Reads variables from this member's index, in the same way for fitting and for predicting.
struct VariableReader {
    /// A patient's value, and the record that it comes from.
    typealias Values = [Identifier: (value: Double, record: Identifier)]

    let index: RecordIndex
    /// The day on which ages are taken.
    let day: String
    /// Narrows every query.
    var clauses: [IndexClause] = []
    /// The patient for whom a record may be used, if any.
    let subject: (AccessedData) throws -> Identifier?

    /// The patients for whom something is recorded. An indicator is 0 for all others.
    func values(of variable: Variable, among patients: Set<Identifier>) throws -> Values {
        var values = Values()
        switch variable.source {
        case .indicator(let cohorts):
            for cohort in cohorts {
                for (subject, record) in try members(of: cohort, among: patients) {
                    values[subject] = (1, record)
                }
            }
        case .age:
            let records = try scan("Patient", [], patients)
            let subjects = Dictionary(records.map { ($0.data.record, $0.subject) }) { one, _ in one
            }
            let people = try Demographics.of(subjects, in: index)
            for (subject, data) in records {
                values[subject] = people[subject]?.age(day: day).map { (Double($0), data.record) }
            }
        case .observation(let measure):
            let clauses = try measure.criterion.compiled().clauses
            let newest = try scan("Observation", clauses, patients).sorted {
                ($0.data.dataMs, $0.data.record) > ($1.data.dataMs, $1.data.record)
            }
            for (subject, data) in newest where values[subject] == nil {
                let entries = try index.ask { try $0.entries(data.record) }
                values[subject] = measure.value(in: entries).map { ($0, data.record) }
            }
        }
        return values
    }

    /// Those of some patients who are in a cohort, each with a record that says so.
    func members(of cohort: Cohort, among patients: Set<Identifier>) throws -> [Identifier:
        Identifier]
    {
        var found = try meeting(cohort.include, patients)
        for criteria in cohort.exclude {
            for patient in try meeting(criteria, patients).keys { found[patient] = nil }
        }
        return found
    }

    /// For each patient with all values, the scaled outcome and covariates.
    func rows(of specification: Specification, among all: Set<Identifier>) throws -> [[Double]] {
        var patients = Set(try members(of: specification.cohort, among: all).keys)
        if let comparator = specification.comparator {
            let arms = try [specification.covariates[0], comparator].map {
                Set(try values(of: $0, among: patients).keys)
            }
            patients = arms[0].symmetricDifference(arms[1])
        }
        let columns = try ([specification.outcome] + specification.covariates).map {
            (variable: $0, values: try values(of: $0, among: patients))
        }
        return patients.compactMap { patient in
            let row = columns.compactMap { variable, values in
                (values[patient]?.value ?? (variable.isIndicator ? 0 : nil)).map(variable.scaled)
            }
            return row.count == columns.count ? row : nil
        }
    }

    private func meeting(_ criteria: [Criterion], _ patients: Set<Identifier>) throws
        -> [Identifier: Identifier]
    {
        let queries = try criteria.map { ($0.type, try $0.compiled().clauses) }
        var found: [Identifier: Identifier]?
        for (type, clauses) in queries.isEmpty ? [("Patient", [])] : queries {
            let matches = try scan(type, clauses, found.map { Set($0.keys) } ?? patients)
            found = Dictionary(matches.map { ($0.subject, $0.data.record) }) { one, _ in one }
        }
        return found ?? [:]
    }

    private func scan(_ type: String, _ more: [IndexClause], _ patients: Set<Identifier>) throws
        -> [(subject: Identifier, data: AccessedData)]
    {
        var found: [AccessedData] = []
        let chains = IndexScope { $0.type == "Medication" && $0.subject == nil }
        try index.scan(IndexQuery(type: type, clauses: clauses + more), chains: chains) {
            found.append($0)
        }
        return try found.compactMap { data in
            try subject(data).flatMap { patients.contains($0) ? ($0, data) : nil }
        }
    }
}
