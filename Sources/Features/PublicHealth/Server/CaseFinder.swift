import FHIR
import LedgerCore
import NodeSupport
import RecordStore
import SearchIndex

/// Compares this member's records with what one authority has of them.
struct CaseFinder: Sendable {
    /// An update, with what the patient's access log says of it.
    struct Finding: Sendable {
        var update: CaseMessage.Update
        var subject: Identifier?
        var records: [Identifier] = []
    }

    let records: Records
    let duty: ReportingDuty
    /// `nil` once the duty has ended: from then on cases are only retracted.
    let conditions: CodeList?
    /// Records that were last written before this are not reported.
    let sinceMs: Int64

    static let types = ["Condition", "Observation"]
    /// An illness that was over, and began this long before reporting did, is history.
    private static let historyMs = 30 * Dashboard.dayMs

    /// Every record that may be a case.
    func candidates() throws -> [Identifier] {
        guard let conditions else { return [] }
        return try Self.types.flatMap { type in
            try records.ownRecords(type, conditions.clause("code"), writtenSinceMs: sinceMs)
        }.map(\.row.record)
    }

    /// What the authority must be told of a record; `nil` for nothing.
    func finding(_ record: Identifier, held: CaseMessage.Held?, erased: Set<Identifier>)
        async throws -> Finding?
    {
        let found = erased.contains(record) ? nil : try records.index.found(record: record)
        var finding = Finding(
            update: CaseMessage.Update(
                record: "\(record)", version: max(found?.row.version ?? 0, held?.version ?? 0),
                duty: "\(duty.id)"))
        func retracting(_ reason: String) -> Finding? {
            finding.update.retraction = reason
            return held?.digest == nil ? nil : finding
        }
        guard let found else { return retracting("erased") }
        // After a restore from a backup, the authority may know of a later version.
        guard found.data.share == nil, Self.types.contains(found.row.type),
            found.row.version >= held?.version ?? 0
        else { return nil }
        guard !found.row.deleted else { return retracting("deleted") }
        guard try held?.digest != nil || isListed(found) else { return nil }
        guard let subject = found.data.subject, let row = try records.ownPatient(subject),
            !erased.contains(row.record), let patient = try await records.resource(row),
            let resource = try await records.resource(found.row)
        else { return retracting("erased") }
        if let reason = CaseReport.objection(to: resource) { return retracting(reason) }
        let codes = [CodeList.Code](concept: resource["code"])
        guard found.row.lastUpdatedMs >= sinceMs, let condition = conditions?.match(codes) else {
            // A case stays when only the list or the duty has changed.
            let reported = CodeList(included: [held?.condition].compactMap { $0 })
            return reported.match(codes) == nil ? retracting("recoded") : nil
        }
        if held == nil, CaseReport.isHistory(resource, beforeMs: sinceMs - Self.historyMs) {
            return nil
        }
        finding.update.report = CaseReport(resource, condition, patient: patient)
        (finding.subject, finding.records) = (subject, [record, row.record])
        return try finding.update.held.digest == held?.digest ? nil : finding
    }

    /// Decides by the index, so that other records are not decrypted.
    private func isListed(_ found: FoundRecord) throws -> Bool {
        guard let conditions, found.row.lastUpdatedMs >= sinceMs else { return false }
        let entries = try records.index.ask { try $0.entries(found.row.record) }
        return conditions.match(.init("code", in: entries)) != nil
    }
}

extension Records {
    /// This member's records that meet a clause, without copies.
    func ownRecords(_ type: String, _ clause: IndexClause, writtenSinceMs ms: Int64) throws
        -> [FoundRecord]
    {
        let written = IndexClause.lastUpdated(anyOf: [
            DateMatch(.greaterOrEqual, lowMs: ms, highMs: ms)
        ])
        let query = IndexQuery(type: type, clauses: [clause, written], limit: .max)
        return try index.rows(query, in: .whole).filter { $0.data.share == nil }
    }

    /// A subject's Patient, this member's own before a copy.
    func ownPatient(_ subject: Identifier) throws -> VersionRow? {
        let query = IndexQuery(type: "Patient", clauses: [.subject(anyOf: [subject])])
        let all = try index.rows(query, in: .whole)
        return (all.first { $0.data.share == nil } ?? all.first)?.row
    }

    /// `nil` if it was erased.
    func resource(_ row: VersionRow) async throws -> JSONView? {
        do {
            return try JSONDocument(parsing: try await open(row).served()).root
        } catch let error as NodeError where error.code == .gone {
            return nil
        }
    }
}
