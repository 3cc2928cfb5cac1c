import CairnKit
import Terminology

/// The living patients whom one search finds and another does not. It opens only the records that
/// the index cannot judge, such as a problem with an end date.
struct Recall {
    /// The two searches of a list.
    struct Criteria {
        let wanted: SearchQuery
        /// The diagnoses that `wanted` stands for.
        let group: DiagnosisGroup?
        let done: SearchQuery
    }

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
    /// Limits every query to the patients who are judged; empty for all.
    private let bounds: [IndexClause]
    private var reader: RecordReader { care.reader }
    private var index: RecordIndex { care.records.index }

    /// - Parameters:
    ///   - codes: those of the group that any Condition has.
    ///   - subjects: all that some people's records are filed under; `nil` for everybody.
    init(
        _ criteria: Criteria, codes: Set<TokenMatch>, among subjects: Set<Identifier>?,
        _ care: CareReader
    ) async throws {
        self.care = care
        bounds = subjects.map { [IndexClause.subject(anyOf: Array($0))] } ?? []
        let group = criteria.group
        let candidates = try await findings(of: criteria.wanted, standingFor: group, codes)
        let tests = try await findings(of: criteria.done)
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

    private func list(_ search: SearchQuery) async throws -> [FoundRecord] {
        try await reader.list(matching: bounds.reduce(search) { $0.requiring($1) })
    }

    private func findings(of search: SearchQuery) async throws -> Findings {
        let found = try await list(search)
        let plain = found.isEmpty ? [] : try plainRecords(search.type, search.indexQuery.clauses)
        return Findings(
            bySubject: Dictionary(grouping: found, by: \.data.subject),
            judged: Dictionary(uniqueKeysWithValues: plain.map { ($0, DiagnosisGroup.Match.coded) })
        )
    }

    /// Words cannot be sought, so one search tests all of them on each Condition.
    private func findings(
        of typed: SearchQuery, standingFor group: DiagnosisGroup?, _ codes: Set<TokenMatch>
    ) async throws -> Findings {
        guard let group else { return try await findings(of: typed) }
        let isCoded = IndexClause.token(parameter: "code", anyOf: Array(codes))
        let found = try await list(
            SearchQuery(type: "Condition", parameters: []).requiring(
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
        query.clauses += bounds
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
