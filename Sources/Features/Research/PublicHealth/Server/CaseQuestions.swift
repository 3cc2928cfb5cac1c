import CairnKit

/// Asks whether a result that Cairn cannot judge is a case of one disease, and keeps the answer.
/// A changed result is a new question.
struct CaseQuestion: PatientRecordValue {
    static let kind = "case-question"
    static let openKey = "open"

    let authority, patient: String
    /// The result on the ledger, and then its members.
    let sources: [String]
    let condition: CodeList.Code
    /// What the result says.
    let lines: [String]
    var labels: UInt32
    /// `nil` until somebody decides.
    var isCase: Bool?
    var decidedBy: String?

    var filing: PatientFiling {
        let source = FiledReport.key(authority, sources[0])
        let name = [source, patient, condition.system, condition.code] + lines
        return PatientFiling(
            name: name.joined(separator: "\n"), patient: Identifier(hex: patient),
            sources: sources.compactMap { Identifier(hex: $0) },
            keys: [authority, source] + (isCase == nil ? [Self.openKey] : []),
            sensitivity: Choice(bits: labels))
    }
}

/// The queue of questions. Doctors decide on the results that they may read.
/// Privacy officers, who answer for reporting, see which records wait. If no doctor may read one,
/// both are told whose chart it is in.
final class CaseQuestions: Sendable {
    /// One question, as the API gives it. Only those who may decide get its condition and result.
    struct Entry: Codable, Sendable {
        let id: String
        var record, condition, patient: String?
        /// The Patient's id, if no doctor may read the result.
        var chart: String?
        var result: [String]?
    }

    struct Page: Codable, Sendable {
        /// All that wait.
        let total: Int
        /// Those of this page that the caller may not read.
        let withheld: Int
        var questions: [Entry]
    }

    struct Decision: Codable, Sendable { let isCase: Bool }

    static let deciders: Set<Role> = [.practitioner]
    static let pageSize = 100

    let store: PatientRecordStore<CaseQuestion>
    private let access: AccessControl

    init(_ context: NodeContext) {
        store = PatientRecordStore(context)
        access = context.access
    }

    /// Makes a result's stored questions the wanted ones, and keeps their answers.
    func replace(_ stored: [CaseQuestion], with wanted: [CaseQuestion]) async throws {
        for question in wanted {
            try await store.update(question.filing.name) { known in
                guard known?.labels != question.labels else { return nil }
                var new = known ?? question
                new.labels = question.labels
                return new
            }
        }
        for name in Set(stored.map(\.filing.name)).subtracting(wanted.map(\.filing.name)) {
            try await store.remove(name)
        }
    }

    /// The oldest first.
    func page(offset: Int, for reader: RecordReader) async throws -> Page {
        let rows = try store.rows(withKey: CaseQuestion.openKey)
        let shown = try await store.open(Array(rows.dropFirst(offset).prefix(Self.pageSize)))
        let isOfficer = try reader.getsOfficersNotices()
        let doctors = try doctors()
        var entries: [Entry] = []
        for one in shown {
            let sources = try results(of: one.value)
            guard let first = sources.first else { continue }
            var entry = Entry(
                id: "\(one.row.record)", record: isOfficer ? first.row.reference : nil)
            let patient = try one.value.filing.patient.flatMap(access.records.index.found(record:))
            if try mayDecide(sources, reader),
                try sources.allSatisfy({ try reader.authorize(.opening, $0) })
            {
                entry.record = first.row.reference
                entry.condition = one.value.condition.display ?? one.value.condition.code
                entry.patient = try await name(of: patient, reader)
                entry.result = one.value.lines
            } else if isOfficer || isDecider(reader.request.caller),
                try !doctors.contains(where: { try mayDecide(sources, $0) })
            {
                if !isOfficer { entry.patient = try await name(of: patient, reader.forFinding()) }
                if isOfficer || entry.patient != nil { entry.chart = patient?.row.fhirID }
            } else if !isOfficer {
                continue
            }
            entries.append(entry)
        }
        return Page(total: rows.count, withheld: shown.count - entries.count, questions: entries)
    }

    /// - Returns: the question with its answer.
    func decide(_ id: String, isCase: Bool, by reader: RecordReader) async throws -> CaseQuestion {
        let person = reader.request.caller.person
        try reader.requireNotSuspended(person)
        let missing = NodeError(
            .notFound, "there is no such question; its result may have changed",
            hint: "see cairn public-health questions; you may need to open the chart first")
        guard let record = Identifier(hex: id), try store.contains(record),
            let found = try access.records.index.found(record: record),
            let question = try await store.open([found]).first?.value
        else { throw missing }
        let sources = try results(of: question)
        guard try mayDecide(sources, reader),
            try sources.allSatisfy({ try reader.authorize(.opening, $0) })
        else { throw missing }
        let decided = try await store.update(question.filing.name) { known in
            guard var new = known, new.isCase == nil else { return nil }
            new.isCase = isCase
            new.decidedBy = "\(person)"
            return new
        }
        guard let decided else { throw missing }
        guard decided.isCase == isCase else {
            throw NodeError(
                .conflict, "this result was already decided the other way",
                hint: "correct the result, or record the diagnosis")
        }
        return decided
    }

    private func results(of question: CaseQuestion) throws -> [FoundRecord] {
        try question.filing.sources.compactMap { try access.records.index.found(record: $0) }
    }

    private func mayDecide(_ sources: [FoundRecord], _ reader: RecordReader) throws -> Bool {
        try isDecider(reader.request.caller) && !sources.isEmpty
            && sources.allSatisfy { try reader.mayRead($0) }
    }

    private func doctors() throws -> [RecordReader] {
        try PeopleDirectory(state: access.state).staff(and: [])
            .filter { !Self.deciders.isDisjoint(with: $0.knownRoles) }
            .compactMap { try access.listener($0.id, .treat)?.ignoringLease }
    }

    func isDecider(_ caller: Caller) -> Bool {
        caller.member == access.member && caller.scope == nil
            && !Self.deciders.isDisjoint(with: caller.roles)
    }

    private func name(of patient: FoundRecord?, _ reader: RecordReader) async throws -> String? {
        guard let found = patient, try reader.mayRead(found),
            try reader.authorize(.opening, found)
        else { return nil }
        return try await CaseRecords(access.records).resource(found.row)?["name"]?.humanName
    }
}

extension CaseQuestions: RecordNoticeSource {
    /// One notice for all, with the time of the newest that concerns the reader.
    func notices(for reader: RecordReader, upTo nowMs: UInt64) async throws -> [Notice] {
        let rows = try store.rows(withKey: CaseQuestion.openKey)
        guard !rows.isEmpty else { return [] }
        let isOfficer = try reader.getsOfficersNotices()
        guard isOfficer || isDecider(reader.request.caller) else { return [] }
        let doctors = isOfficer ? [] : try doctors()
        for found in rows.reversed() {
            guard let question = try await store.open([found]).first?.value else { continue }
            let sources = try results(of: question)
            guard
                try mayDecide(sources, reader)
                    || !doctors.contains(where: { try mayDecide(sources, $0) })
            else { continue }
            let atMs = UInt64(clamping: found.row.lastUpdatedMs)
            return [Notice(kind: .caseQuestion, atMs: atMs, about: "\(found.row.record)")]
        }
        return []
    }

    func address(of notice: Notice) -> String? {
        notice.kind == .caseQuestion ? PublicHealthPages.questions : nil
    }
}

extension Notice.Kind {
    static let caseQuestion = Notice.Kind(
        "case-question", isAwaited: true,
        headline: "Results that may be notifiable wait for a decision."
    ) { _ in "results that may be notifiable wait: cairn public-health questions" }
}
