import CairnKit

/// Decides which of this member's records are cases for one authority.
struct CaseFinder: Sendable {
    enum Finding: Sendable {
        /// What the authority is to have, which may be what it has.
        case report(FiledReport)
        case retraction(String)
    }

    let records: Records
    let duty: ReportingDuty
    /// `nil` once the duty has ended: from then on cases are only retracted.
    let conditions: CodeList?
    /// Records that were last written before this are not reported.
    let sinceMs: Int64

    static let types = ["Condition", "Observation"]
    /// An illness that was over, and began this long before reporting did, is history.
    private static let historyMs = Duration.days(30).signedMs

    /// Every record that may be a case.
    func candidates() throws -> [Identifier] {
        guard let conditions else { return [] }
        return try Self.types.flatMap { type in
            try CaseRecords(records).ownRecords(
                type, conditions.clause("code"), writtenSinceMs: sinceMs)
        }.map(\.row.record)
    }

    /// The records whose reports may change with a record: itself, or those of a Patient.
    func candidates(changedBy record: Identifier) throws -> [Identifier] {
        guard let found = try records.index.found(record: record) else { return [] }
        guard found.row.type == "Patient", let subject = found.data.subject else {
            return Self.types.contains(found.row.type) ? [record] : []
        }
        return try Self.types.flatMap { try records.index.records(ofSubject: subject, type: $0) }
            .map(\.record)
    }

    /// What follows from a record and its report so far; `nil` for nothing.
    func finding(_ record: Identifier, known: FiledReport?) async throws -> Finding? {
        func retracting(_ reason: String) -> Finding? { known == nil ? nil : .retraction(reason) }
        guard try records.state.erasure(of: record) == nil,
            let found = try records.index.found(record: record)
        else { return retracting("erased") }
        // After a restore from a backup, the authority may know of a later version.
        guard found.data.share == nil, Self.types.contains(found.row.type),
            found.row.version >= known?.version ?? 0
        else { return nil }
        guard !found.row.deleted else { return retracting("deleted") }
        guard try known != nil || isListed(found) else { return nil }
        guard let subject = found.data.subject,
            let row = try CaseRecords(records).ownPatient(subject),
            try records.state.erasure(of: row.record) == nil,
            let patient = try await CaseRecords(records).resource(row),
            let resource = try await CaseRecords(records).resource(found.row)
        else { return retracting("erased") }
        // No version of a report may be about another patient than the one it is filed under.
        if let former = known?.patient, former != "\(row.record)" { return retracting("moved") }
        if let reason = CaseReport.objection(to: resource) { return retracting(reason) }
        if try isWithheld(found) { return retracting("withdrawn") }
        let codes = [CodeList.Code](concept: resource["code"])
        var filed = known
        if found.row.lastUpdatedMs >= sinceMs, let condition = conditions?.match(codes) {
            if known == nil,
                CaseReport.isHistory(
                    resource, beforeMs: sinceMs - Self.historyMs,
                    nowMs: Int64(clamping: records.clock()))
            {
                return nil
            }
            let report = CaseReport(resource, condition, patient: patient)
            if report != known?.report {
                filed = FiledReport(
                    authority: "\(duty.authority)", source: "\(record)", version: found.row.version,
                    duty: "\(duty.id)", report: report,
                    amendedMs: known == nil ? nil : records.clock())
            }
        } else if let known, CodeList(included: [known.report.condition]).match(codes) == nil {
            // A case stays when only the list or the duty has changed.
            return retracting("recoded")
        }
        let ofPatient = try records.index.found(record: row.record)?.data.sensitivity.bits ?? 0
        filed?.labels = found.data.sensitivity.bits | ofPatient
        filed?.patient = "\(row.record)"
        return filed.map(Finding.report)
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
