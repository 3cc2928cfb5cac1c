import CairnKit
import Studies

/// Computes exact statistics on this member's index. One patient changes one group or bin at most.
struct CohortEvaluator {
    private let index: RecordIndex
    private let participants: Participants
    /// The statistics of one question share these.
    private var cohorts: [Cohort: Set<Identifier>] = [:]
    private var demographics: [Cohort: [Identifier: Demographics]] = [:]
    private var values: [[AnyHashable]: [Identifier: Int64]] = [:]
    private var determinants: [Breakdown: Set<Identifier>] = [:]

    init(_ index: RecordIndex, _ participants: Participants) {
        self.index = index
        self.participants = participants
    }

    /// The participants of each region.
    mutating func regions() throws -> [String: Int64] {
        try people(in: Cohort()).values.reduce(into: [:]) { $0[$1.region, default: 0] += 1 }
    }

    mutating func vector(_ statistic: Statistic) throws -> [Int64] {
        var vector = [Int64](repeating: 0, count: statistic.length)
        switch statistic.kind {
        case .regions: break
        case .count where statistic.by.isEmpty:
            vector[0] = Int64(try patients(in: statistic.cohort).count)
        case .count:
            let group = try grouping(statistic)
            for patient in try patients(in: statistic.cohort) { vector[group(patient)] += 1 }
        case .mean(let measure):
            let group = try grouping(statistic)
            for (patient, steps) in try steps(of: measure, in: statistic.cohort) {
                let place = 2 * group(patient)
                vector[place] += 1
                vector[place + 1] += steps
            }
        case .histogram(let measure, let bins):
            // Edges are rounded as values are, so that a value on an edge goes to the bin above.
            let starts = measure.edges(bins: bins).dropLast().map(measure.steps)
            for steps in try steps(of: measure, in: statistic.cohort).values {
                vector[starts.lastIndex { $0 <= steps } ?? 0] += 1
            }
        }
        return vector
    }

    // MARK: Patients

    /// Something of each record that matches and that the study may use.
    private func scan<Item>(
        _ type: String, _ clauses: [IndexClause],
        _ item: (_ subject: Identifier, AccessedData) -> Item
    ) throws -> [Item] {
        let chains = IndexScope { row in
            row.type == "Medication" && row.subject == nil
        }
        var items: [Item] = []
        try index.scan(IndexQuery(type: type, clauses: clauses), chains: chains) { data in
            if let subject = participants.subject(of: data) {
                items.append(item(subject, data))
            }
        }
        return items
    }

    private func patients(with type: String, _ clauses: [IndexClause]) throws -> Set<Identifier> {
        Set(try scan(type, clauses) { subject, _ in subject })
    }

    private func patients(meeting criteria: [Criterion]) throws -> Set<Identifier> {
        let sets = try criteria.flatMap { $0.isAboutDeath ? $0.parts : [$0] }.map { criterion in
            let clauses = try criterion.compiled().clauses
            return try criterion.isAboutDeath
                ? patients(whoseDeath: clauses) : patients(with: criterion.type, clauses)
        }
        guard let first = sets.first else { return participants.subjects }
        return sets.dropFirst().reduce(first) { $0.intersection($1) }
    }

    /// A merged duplicate answers for a death that the survivor does not record.
    private func patients(whoseDeath clauses: [IndexClause]) throws -> Set<Identifier> {
        func survivors(_ clauses: [IndexClause]) throws -> Set<Identifier> {
            var found = Set<Identifier>()
            let dead = [.deceased, .not(ReplacedMark.absent)] + clauses
            try index.scan(IndexQuery(type: "Patient", clauses: dead), chains: .whole) { data in
                if let survivor = participants.survivor(of: data) { found.insert(survivor) }
            }
            return found
        }
        let unrecorded = try survivors([]).subtracting(patients(with: "Patient", [.deceased]))
        return try patients(with: "Patient", clauses).subtracting(unrecorded)
            .union(survivors(clauses).intersection(unrecorded))
    }

    private mutating func patients(in cohort: Cohort) throws -> Set<Identifier> {
        if let known = cohorts[cohort] { return known }
        var found = try patients(meeting: cohort.include)
        for criteria in cohort.exclude { found.subtract(try patients(meeting: criteria)) }
        cohorts[cohort] = found
        return found
    }

    // MARK: Groups

    private mutating func people(in cohort: Cohort) throws -> [Identifier: Demographics] {
        if let known = demographics[cohort] { return known }
        let wanted = try patients(in: cohort)
        let records = try scan("Patient", []) { ($1.record, $0) }.filter { wanted.contains($0.1) }
        let found = try Demographics.of(Dictionary(records) { first, _ in first }, in: index)
        demographics[cohort] = found
        return found
    }

    private mutating func patients(with determinant: Breakdown) throws -> Set<Identifier> {
        if let known = determinants[determinant] { return known }
        let codes = determinant.conditionCodes.map {
            $0.hasPrefix("Z") ? TokenMatch.prefix($0) : .anySystem(code: $0)
        }
        let found = try patients(
            with: "Condition",
            [.token(parameter: "code", anyOf: codes)] + IndexClause.counted("Condition"))
        determinants[determinant] = found
        return found
    }

    /// Gives a patient's place among the groups.
    private mutating func grouping(_ statistic: Statistic) throws -> (Identifier) -> Int {
        var steps: [(count: Int, place: (Identifier) -> Int)] = []
        for (by, groups) in zip(statistic.by, statistic.domains) {
            let name = try naming(by, statistic)
            let places = Dictionary(zip(groups, 0...)) { first, _ in first }
            let last = groups.count - 1
            steps.append((groups.count, { name($0).flatMap { places[$0] } ?? last }))
        }
        return { [steps] patient in steps.reduce(0) { $0 * $1.count + $1.place(patient) } }
    }

    private mutating func naming(_ by: Breakdown, _ statistic: Statistic) throws
        -> (Identifier) -> String?
    {
        if by.resourceType == "Patient" {
            let people = try people(in: statistic.cohort)
            return { people[$0]?.group(by, day: statistic.day ?? "") }
        }
        guard by == .sdoh else {
            let recorded = try patients(with: by)
            return { recorded.contains($0) ? "recorded" : nil }
        }
        var names: [Identifier: String] = [:]
        for determinant in Breakdown.determinants {
            for patient in try patients(with: determinant) {
                names[patient] = names[patient] == nil ? determinant.rawValue : "multiple"
            }
        }
        return { [names] in names[$0] }
    }

    // MARK: Values

    /// Each patient's latest usable value, as `Measure.steps`.
    private mutating func steps(of measure: Measure, in cohort: Cohort) throws
        -> [Identifier: Int64]
    {
        if let known = values[[measure, cohort]] { return known }
        let wanted = try patients(in: cohort)
        let clauses =
            try measure.criterion.compiled().clauses

        let observations = try scan("Observation", clauses) {
            (patient: $0, ms: $1.dataMs, record: $1.record)
        }.filter { wanted.contains($0.patient) }
        var found: [Identifier: Int64] = [:]
        for observation in observations.sorted(by: { ($0.ms, $0.record) > ($1.ms, $1.record) })
        where found[observation.patient] == nil {
            let entries = try index.ask { try $0.entries(observation.record) }
            found[observation.patient] = measure.value(in: entries).map(measure.steps)
        }
        values[[measure, cohort]] = found
        return found
    }
}

extension Criterion {
    fileprivate var isAboutDeath: Bool {
        type == "Patient" && parameters.contains { $0.name.starts(with: /deceased|death-date/) }
    }
}

extension IndexClause {
    fileprivate static var deceased: IndexClause {
        .token(parameter: "deceased", anyOf: [.anySystem(code: "true")])
    }
}
