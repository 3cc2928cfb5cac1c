import CairnKit
import Terminology

/// The patients of a recall list for one request. All patients are searched only if no answer is
/// kept. Otherwise those are judged again whose records have changed, and those who are shown.
struct RecallMembers {
    typealias Member = KeptRecalls.Member

    private(set) var answer = KeptRecalls.Answer()
    /// By the record of each Patient whom this request has judged. Nobody else may be shown.
    private(set) var causes: [Identifier: Recall.Cause] = [:]

    private let criteria: Recall.Criteria
    private let care: CareReader
    private var index: RecordIndex { care.records.index }

    /// - Parameter shown: picks from the whole list those whom the page shows.
    init(
        of list: VersionRow, _ criteria: Recall.Criteria, _ care: CareReader,
        shown: ([Member]) throws -> [Member]
    ) async throws {
        self.criteria = criteria
        self.care = care
        // An application may see less than its user.
        guard care.caller.scope == nil else {
            try await searchAll()
            return
        }
        let name = "recall/\(list.record)/\(care.caller.person)"
        let turn = await care.service.turns.take([name])
        defer { turn.end() }
        let rules = care.reader.access.rules
        let basis = KeptRecalls.Basis(
            listVersion: list.version, caller: care.reader.caller,
            ruleChanges: rules.mayForbid ? rules.changes : nil)
        if let kept = care.service.recalls.take(name, basis, nowMs: care.nowMs) {
            answer = kept.answer
            try await catchUp(with: kept.changes, shown: shown)
        } else {
            try await searchAll()
        }
        care.service.recalls.keep(answer, as: name)
    }

    private mutating func searchAll() async throws {
        if let group = criteria.group {
            let codings = try index.ask { try $0.distinctTokens(of: "code", type: "Condition") }
            answer.codes = Set(group.matches(among: codings))
        }
        try await judge(nil)
    }

    private mutating func catchUp(
        with changes: KeptRecalls.Changes, shown: ([Member]) throws -> [Member]
    ) async throws {
        var codings = [(system: String?, code: String)]()
        for case .token(let system, let code) in changes.codings { codings.append((system, code)) }
        answer.codes.formUnion(criteria.group?.matches(among: codings) ?? [])
        let access = care.reader.access
        var due = changes.subjects
        // Whoever leaves a page makes room for somebody who has not been judged.
        while true {
            for member in try shown(answer.members) where causes[member.patient] == nil {
                due.insert(member.subject)
            }
            guard !due.isEmpty else { return }
            try await judge(Set(try due.flatMap { try access.subjects(ofPersonWith: $0) }))
            due = []
        }
    }

    /// Updates the list for some people, each with all their subjects, or else for everybody.
    private mutating func judge(_ subjects: Set<Identifier>?) async throws {
        let recall = try await Recall(criteria, codes: answer.codes, among: subjects, care)
        causes.merge(recall.causes) { _, newer in newer }
        var newcomers = recall.causes.mapValues(\.match)
        var members = [Member]()
        for var member in answer.members {
            if let match = newcomers.removeValue(forKey: member.patient) {
                member.match = match
            } else if subjects?.contains(member.subject) == true {
                continue
            }
            members.append(member)
        }
        if !newcomers.isEmpty {
            for member in members { newcomers[member.patient] = member.match }
            members = try sorted(newcomers)
        }
        answer.members = members
        if !recall.findsNobody { answer.findsNobody = false }
    }

    /// Some Patients by family name. Those without one come last.
    private func sorted(_ matches: [Identifier: DiagnosisGroup.Match]) throws -> [Member] {
        var query = try SearchQuery(type: "Patient", parameters: [("_sort", "family,given,name")])
            .indexQuery
        query.limit = matches.count
        query.wantsTotal = false
        // More are met soon enough among all Patients.
        if matches.count <= IndexLimits.alternativesMax {
            query.clauses = [.record(anyOf: Array(matches.keys))]
        }
        let rows = try index.rows(query, in: IndexScope { matches[$0.record] != nil })
        return rows.compactMap { found -> Member? in
            guard let subject = found.data.subject, let match = matches[found.row.record] else {
                return nil
            }
            return Member(patient: found.row.record, subject: subject, match: match)
        }
    }
}
