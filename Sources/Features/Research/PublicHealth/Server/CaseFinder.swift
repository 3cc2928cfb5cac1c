import CairnKit

/// Decides which of this member's records are cases for one authority.
struct CaseFinder: Sendable {
    enum Finding: Sendable {
        /// What the authority is to have, which may be what it has.
        case report(FiledReport)
        case retraction(String)
    }

    /// What else follows from a record.
    struct Remarks: Sendable {
        var questions: [CaseQuestion] = []
        /// Whether it may be a case, but is a substance-use record.
        var isWithheld = false
    }

    private typealias Opened = (found: FoundRecord, json: JSONView)

    let records: Records
    let duty: ReportingDuty
    /// `nil` once the duty has ended: from then on cases are only retracted.
    let conditions: CodeList?
    let judge: ResultJudge?
    /// Records that were last written before this are not reported.
    let sinceMs: Int64

    static let types = ["Condition", "Observation", "DiagnosticReport"]
    /// An illness that was over, and began this long before reporting did, is history.
    private static let historyMs = Duration.days(30).signedMs
    /// How far back a start searches for results that were written and not judged.
    private static let searchedMs = Duration.days(90).signedMs

    private var nowMs: Int64 { Int64(clamping: records.clock()) }

    /// The recent results that mention a listed code or pathogen anywhere. It reads the index
    /// entries of every result that was written since a moment.
    func mentions(writtenSinceMs ms: Int64) throws -> [Identifier] {
        guard let judge else { return [] }
        let fromMs = max(ms, sinceMs, nowMs - Self.searchedMs)
        let places = [
            ("Observation", "_content"), ("DiagnosticReport", "_content"),
            ("DiagnosticReport", "_text"),
        ]
        return try places.flatMap { type, parameter -> [FoundRecord] in
            let clause = IndexClause.text(parameter: parameter, anyOf: judge.searchWords)
            return try CaseRecords(records).ownRecords(type, clause, writtenSinceMs: fromMs)
        }.map(\.row.record)
    }

    /// Every record whose own code is listed.
    func candidates() throws -> [Identifier] {
        guard let conditions else { return [] }
        return try Self.types.flatMap { type in
            try CaseRecords(records).ownRecords(
                type, conditions.clause("code"), writtenSinceMs: sinceMs)
        }.map(\.row.record)
    }

    /// The records whose reports may change with a record: itself, its panels and their members,
    /// or those of a Patient.
    func candidates(changedBy record: Identifier) throws -> [Identifier] {
        guard let found = try records.index.found(record: record) else { return [] }
        if ["Observation", "DiagnosticReport"].contains(found.row.type) {
            let panels = try [found] + panels(of: found)
            return try (panels + panels.flatMap(memberRecords(of:))).map(\.row.record)
        }
        guard found.row.type == "Patient", let subject = found.data.subject else {
            return Self.types.contains(found.row.type) ? [record] : []
        }
        return try Self.types.flatMap { try records.index.records(ofSubject: subject, type: $0) }
            .map(\.record)
    }

    /// What follows from a record and its report so far; `nil` for nothing.
    ///
    /// - Parameter asked: the record's stored questions.
    func finding(
        _ record: Identifier, known: FiledReport?, asked: [CaseQuestion], remarks: inout Remarks
    ) async throws -> Finding? {
        func retracting(_ reason: String) -> Finding? { known == nil ? nil : .retraction(reason) }
        guard try records.state.erasure(of: record) == nil,
            let found = try records.index.found(record: record)
        else { return retracting("erased") }
        // After a restore from a backup, the authority may know of a later version.
        guard found.data.share == nil, Self.types.contains(found.row.type),
            found.row.version >= known?.version ?? 0
        else { return nil }
        guard !found.row.deleted else { return retracting("deleted") }
        guard try known != nil || !asked.isEmpty || isListed(found) else { return nil }
        guard let subject = found.data.subject,
            let row = try CaseRecords(records).ownPatient(subject),
            try records.state.erasure(of: row.record) == nil,
            let patient = try await CaseRecords(records).resource(row),
            let resource = try await CaseRecords(records).resource(found.row)
        else { return retracting("erased") }
        // No version of a report may be about another patient than the one it is filed under.
        if let former = known?.patient, former != "\(row.record)" { return retracting("moved") }
        if let reason = ClinicalState.voidCode(of: resource) { return retracting(reason) }
        if known == nil, asked.isEmpty, try await isHistory((found, resource)) { return nil }
        let members = try await opened(memberRecords(of: found))
        let parts = members.map(\.json)
        let isCurrent = found.row.lastUpdatedMs >= sinceMs
        var current = isCurrent ? judge?.verdicts(ofRecord: resource, members: parts) ?? [] : []
        let others = try await members + contradictions(of: &current, in: (found, resource))
        let sources = [found] + others.map(\.found)
        let labels = try sensitivity(of: sources, patient: row.record)
        if try sources.contains(where: isWithheld) {
            remarks.isWithheld = current.contains { $0.sign != .negative }
            return retracting("withdrawn")
        }
        let reported = known?.report.conditions ?? []
        let former = review(reported, in: resource, members: parts, beside: current)
        var answers: [String: Bool] = [:]
        for verdict in current + former where verdict.sign == .unclear {
            let question = CaseQuestion(
                authority: "\(duty.authority)", patient: "\(row.record)",
                sources: sources.map { "\($0.row.record)" }, condition: verdict.condition,
                lines: ([resource] + others.map(\.json)).flatMap(ResultJudge.summary),
                labels: labels)
            remarks.questions.append(question)
            answers[verdict.disease] =
                asked.first { $0.filing.name == question.filing.name }?.isCase
        }
        // While a question is open, a report stands.
        func isCase(_ verdict: ResultJudge.Verdict) -> Bool {
            guard verdict.sign == .unclear else { return verdict.sign == .positive }
            return answers[verdict.disease]
                ?? reported.map(ResultJudge.disease(of:)).contains(verdict.disease)
        }
        let cases = current.filter(isCase).map(\.condition)
        var filed = known
        if let condition = cases.first {
            var report = CaseReport(resource, condition, patient: patient)
            if cases.count > 1 { report.further = cases.dropFirst().map(CaseReport.short(entry:)) }
            if !current.contains(where: { $0.sign == .positive }) {
                let standing = answers.values.contains(true) ? nil : known?.report.evidence
                report.evidence = standing ?? CaseReport.reviewed
            }
            if report != known?.report { filed = file(report, of: found, amends: known != nil) }
        } else if known != nil, !former.contains(where: isCase) {
            return retracting(found.row.type == "Condition" ? "recoded" : "not-positive")
        }
        filed?.labels = labels
        filed?.patient = "\(row.record)"
        return filed.map(Finding.report)
    }

    private func sensitivity(of sources: [FoundRecord], patient: Identifier) throws -> UInt32 {
        let ofPatient = try records.index.found(record: patient)?.data.sensitivity.bits ?? 0
        return sources.reduce(ofPatient) { $0 | $1.data.sensitivity.bits }
    }

    private func file(_ report: CaseReport, of source: FoundRecord, amends: Bool) -> FiledReport {
        FiledReport(
            authority: "\(duty.authority)", source: "\(source.row.record)",
            version: source.row.version, duty: "\(duty.id)", report: report,
            amendedMs: amends ? records.clock() : nil)
    }

    /// A case stays when only the list or the duty has changed.
    private func review(
        _ reported: [CodeList.Code], in resource: JSONView, members: [JSONView],
        beside current: [ResultJudge.Verdict]
    ) -> [ResultJudge.Verdict] {
        guard !reported.isEmpty, !current.contains(where: { $0.sign == .positive }) else {
            return []
        }
        return ResultJudge(CodeList(included: reported)).review(resource, members: members)
            .filter { old in !current.contains { $0.disease == old.disease } }
    }

    /// A culture may take weeks, and HL7 says only of its report when it was issued.
    private func isHistory(_ result: Opened) async throws -> Bool {
        let ms = sinceMs - Self.historyMs
        guard CaseReport.isHistory(result.json, beforeMs: ms, nowMs: nowMs) else { return false }
        let reports = try await opened(panels(of: result.found))
        let issued: [String] = ([result] + reports).compactMap { $0.json["issued"]?.string }
        return issued.compactMap { FHIRTime.range($0)?.highMs }.allSatisfy { $0 < ms }
    }

    /// Its panels and their other results that deny what a result found, which becomes unclear.
    private func contradictions(of verdicts: inout [ResultJudge.Verdict], in result: Opened)
        async throws -> [Opened]
    {
        guard let judge, verdicts.contains(where: { $0.sign == .positive }) else { return [] }
        var all: [Opened] = []
        for panel in try await opened(panels(of: result.found)) {
            if ResultJudge.retracts(panel.json) {
                verdicts = verdicts.map {
                    $0.sign == .positive ? ResultJudge.Verdict($0.condition, .unclear) : $0
                }
                all.append(panel)
            }
            for sibling in try await opened(memberRecords(of: panel.found)) {
                for index in verdicts.indices
                where judge.contradicts(sibling.json, verdicts[index], of: result.json) {
                    verdicts[index].sign = .unclear
                    all.append(sibling)
                }
            }
        }
        return all
    }

    private func panels(of member: FoundRecord) throws -> [FoundRecord] {
        guard member.row.type == "Observation" else { return [] }
        return try ["has-member", "result"].flatMap { parameter in
            try records.index.ask {
                try $0.resources(
                    naming: member.row.fhirID, type: "Observation", parameter: parameter)
            }
        }.compactMap { try records.index.found(record: $0.record) }.filter {
            !$0.row.deleted && $0.data.share == nil && $0.data.subject == member.data.subject
        }
    }

    /// This member's Observations of the same patient that a panel or a report consists of.
    private func memberRecords(of panel: FoundRecord) throws -> [FoundRecord] {
        let parameter = panel.row.type == "Observation" ? "has-member" : "result"
        return try records.index.references(parameter, of: panel.row.record).compactMap {
            type, id in
            type == "Observation" ? try records.index.found(type: type, fhirID: id) : nil
        }.filter {
            !$0.row.deleted && $0.data.share == nil && $0.data.subject == panel.data.subject
        }
    }

    private func opened(_ results: [FoundRecord]) async throws -> [Opened] {
        var all: [Opened] = []
        for found in results {
            if let json = try await CaseRecords(records).resource(found.row) {
                all.append((found, json))
            }
        }
        return all
    }

    /// A report identifies its patient, which 42 CFR 2.54 forbids for substance-use records.
    func isWithheld(_ found: FoundRecord) throws -> Bool {
        let patient = try found.data.subject.flatMap(CaseRecords(records).ownPatient).flatMap {
            try records.index.found(record: $0.record)
        }
        return [found, patient].contains {
            $0?.data.sensitivity.meets(Choice([.sud, .ethud, .opioidud])) == true
        }
    }

    /// Decides by the index, so that other records are not decrypted.
    private func isListed(_ found: FoundRecord) throws -> Bool {
        guard let conditions, found.row.lastUpdatedMs >= sinceMs else { return false }
        let entries = try records.index.ask { try $0.entries(found.row.record) }
        guard found.row.type == "Condition" else { return judge?.mayConcern(entries) == true }
        return conditions.match(.init("code", in: entries)) != nil
    }
}

/// Reads this member's own records for statutory reports, which need no access decision.
struct CaseRecords {
    let records: Records

    init(_ records: Records) { self.records = records }

    /// This member's records that meet a clause, without copies.
    func ownRecords(_ type: String, _ clause: IndexClause, writtenSinceMs ms: Int64) throws
        -> [FoundRecord]
    {
        let written = IndexClause.lastUpdated(anyOf: [
            DateMatch(.greaterOrEqual, lowMs: ms, highMs: ms)
        ])
        let query = IndexQuery(type: type, clauses: [clause, written], limit: .max)
        return try records.index.rows(query, in: .whole).filter { $0.data.share == nil }
    }

    /// A subject's Patient, this member's own before a copy.
    func ownPatient(_ subject: Identifier) throws -> VersionRow? {
        let query = IndexQuery(type: "Patient", clauses: [.subject(anyOf: [subject])])
        let all = try records.index.rows(query, in: .whole)
        return (all.first { $0.data.share == nil } ?? all.first)?.row
    }

    /// `nil` if it was erased.
    func resource(_ row: VersionRow) async throws -> JSONView? {
        do {
            return try await records.open(row, for: .delivery).parsed()
        } catch let error as NodeError where error.code == .gone {
            return nil
        }
    }
}
