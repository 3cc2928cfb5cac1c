import CairnKit
import Terminology

/// The living patients whom one search finds and another does not. It opens only the records that
/// the index cannot judge, such as a problem with an end date.
struct Recall {
    /// The record for which a patient is listed.
    struct Cause {
        let match: DiagnosisGroup.Match
        let found: FoundRecord
    }

    /// What one of the searches finds.
    private struct Findings {
        let bySubject: [Identifier?: [FoundRecord]]
        /// The records that the index has judged.
        let judged: [Identifier: DiagnosisGroup.Match]
        /// Judges another record that holds.
        var judge: (CareRecord) -> DiagnosisGroup.Match? = { _ in .coded }
    }

    /// The record of this member's Patient in use, and what her records are filed under.
    private typealias Person = (patient: Identifier, subjects: [Identifier])

    private static let undone = ["cancelled", "not-done", "registered", "planned", "noshow"]
    /// By type, a search for records that hold beyond doubt, if they count at all.
    private static let plainSearches: [String: SearchQuery.Pairs] = [
        "Condition": [
            ("clinical-status:not", "inactive,remission,resolved"),
            ("abatement-age:missing", "true"), ("abatement-date:missing", "true"),
            ("abatement-string:missing", "true"),
        ],
        "Immunization": [("status", "completed")],
        "Observation": [
            ("status", "final,amended,corrected"), ("data-absent-reason:missing", "true"),
        ],
        "Patient": [], "Procedure": [("status", "completed")],
    ]

    /// By the record of each Patient.
    private(set) var causes: [Identifier: Cause] = [:]
    /// Whether the first search finds nothing, not even about somebody who needs no recall.
    private(set) var findsNobody = true

    private let care: CareReader
    private var reader: RecordReader { care.reader }
    private var index: RecordIndex { care.records.index }

    /// - Parameter group: the diagnoses that `wanted` stands for.
    init(
        with wanted: SearchQuery, _ group: DiagnosisGroup?, without done: SearchQuery,
        _ care: CareReader
    ) async throws {
        self.care = care
        let candidates = try await findings(of: wanted, standingFor: group)
        let tests = try await findings(of: done)
        findsNobody = candidates.bySubject.isEmpty
        // A diagnosis's codes name nobody, so they give a count across patients. Words and other
        // searches may, and then a total tells about somebody whom no page lists.
        for found in candidates.bySubject.values.compactMap(\.first)
        where group == nil || candidates.judged[found.row.record] != .coded {
            _ = try reader.authorize(.listing, found)
        }
        let people = try await people(candidates.bySubject.keys.compactMap(\.self))
        for (subject, person) in people {
            guard let cause = try await best(of: candidates, about: [subject]),
                cause.match <= causes[person.patient]?.match ?? .other
            else { continue }
            if let test = try await best(of: tests, about: person.subjects) {
                // The second search may name her, and then her absence reveals both records.
                _ = try reader.authorize(.listing, cause.found)
                _ = try reader.authorize(.listing, test.found)
            } else {
                causes[person.patient] = cause
            }
        }
    }

    /// The first of some Patients, by family name. Those without one come last.
    func first(_ count: Int, of patients: Set<Identifier>) throws -> [VersionRow] {
        var query = try SearchQuery(type: "Patient", parameters: [("_sort", "family,given,name")])
            .indexQuery
        query.limit = count
        query.wantsTotal = false
        // More are met soon enough among all Patients.
        if patients.count <= IndexLimits.alternativesMax {
            query.clauses = [.record(anyOf: Array(patients))]
        }
        return try index.rows(query, in: IndexScope { patients.contains($0.record) }).map(\.row)
    }

    private func findings(of search: SearchQuery) async throws -> Findings {
        let found = try await reader.list(matching: search)
        let plain = found.isEmpty ? [] : try plainRecords(search.type, search.indexQuery.clauses)
        return Findings(
            bySubject: Dictionary(grouping: found, by: \.data.subject),
            judged: Dictionary(uniqueKeysWithValues: plain.map { ($0, DiagnosisGroup.Match.coded) })
        )
    }

    /// Words cannot be sought, so one search tests all of them on each Condition.
    private func findings(of typed: SearchQuery, standingFor group: DiagnosisGroup?) async throws
        -> Findings
    {
        guard let group else { return try await findings(of: typed) }
        let isCoded = group.isCoded(
            among: try index.ask { try $0.distinctTokens(of: "code", type: "Condition") })
        let found = try await reader.list(
            matching: SearchQuery(type: "Condition", parameters: []).requiring(
                .any([isCoded, .all(typed.indexQuery.clauses), group.isNamed])))
        var judged = [Identifier: DiagnosisGroup.Match]()
        for record in try plainRecords("Condition", [isCoded]) { judged[record] = .coded }
        var worded = Set<Identifier>()
        for batch in found.map(\.row.record).filter({ judged[$0] == nil }).inBatches {
            let some = typed.requiring(.record(anyOf: batch))
            let matches = try await reader.list(matching: some).map(\.row.record)
            worded.formUnion(matches)
            let undecided: [IndexClause] = [.record(anyOf: matches), DiagnosisGroup.isUndecided]
            for record in try plainRecords("Condition", undecided) { judged[record] = .possible }
        }
        return Findings(
            bySubject: Dictionary(grouping: found, by: \.data.subject), judged: judged,
            judge: { [worded] in
                group.match($0.json, hasWords: worded.contains($0.stored.row.record))
            })
    }

    /// This member's matches that hold beyond doubt, without an access decision.
    private func plainRecords(_ type: String, _ clauses: [IndexClause]) throws -> Set<Identifier> {
        guard let parameters = Self.plainSearches[type] else { return [] }
        var query = try SearchQuery(type: type, parameters: parameters).indexQuery
        query.clauses += clauses + IndexClause.counted(type) + [CopyMark.absent]
        var records = Set<Identifier>()
        try index.scan(query, chains: .whole) { records.insert($0.record) }
        return records
    }

    /// Leaves out those who are hidden or deceased.
    private func people(_ subjects: [Identifier]) async throws -> [Identifier: Person] {
        let isLiving = IndexClause.token(
            parameter: "deceased", anyOf: [.anySystem(code: "true")], negated: true)
        var people = [Identifier: Person]()
        for batch in subjects.inBatches {
            let inUse: [IndexClause] = [.subject(anyOf: batch), isLiving, ReplacedMark.absent]
            for found in try index.ownRecords("Patient", inUse) {
                guard let subject = found.data.subject, try reader.mayRead(found),
                    try reader.access.linkedPatients(of: found.row.record).isEmpty
                else { continue }
                people[subject] = (patient: found.row.record, subjects: [subject])
            }
        }
        for subject in subjects where people[subject] == nil {
            people[subject] = try await linkedPerson(subject)
        }
        return people
    }

    /// Follows merges and links; `nil` if the person is hidden, deceased or no patient here.
    private func linkedPerson(_ subject: Identifier) async throws -> Person? {
        guard let row = try index.records(ofSubject: subject, type: "Patient").first,
            let found = try reader.referenced(type: row.type, id: row.fhirID)
        else { return nil }
        var patient = row.record
        let entries = try index.ask { try $0.entries(row.record) }
        if found.data.share != nil || ReplacedMark.isIn(entries) {
            guard let named = try await care.resolve(row.reference),
                let local = try await care.localPatient(for: named)
            else { return nil }
            patient = local.stored.row.record
        }
        guard try !reader.access.isDeceased(patient) else { return nil }
        return (patient: patient, subjects: try reader.combined(row.record).subjects)
    }

    /// The record that matches best, of those that hold.
    private func best(of findings: Findings, about subjects: [Identifier]) async throws -> Cause? {
        let all = subjects.flatMap { findings.bySubject[$0] ?? [] }
        let known: [Cause] = all.compactMap { found in
            findings.judged[found.row.record].map { Cause(match: $0, found: found) }
        }
        var best = known.min { $0.match < $1.match }
        for found in all where findings.judged[found.row.record] == nil && best?.match != .coded {
            guard let stored = try await reader.opened(all: [found]).first else { continue }
            let record = try CareRecord(stored)
            if ClinicalState(record.json, nowMs: care.nowMs).isCurrent,
                !Self.undone.contains(record.reading.state ?? ""),
                record.json["dataAbsentReason"] == nil, let match = findings.judge(record),
                match <= best?.match ?? .other
            {
                best = Cause(match: match, found: found)
            }
        }
        return best
    }
}
