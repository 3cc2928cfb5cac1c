import CairnKit

/// Under 0.5.0, only the authority kept a report, in a file. Such an *unshared* report becomes a
/// record of the authority, until the reporting member shares or retracts the case.
extension CaseRegister {
    static let formerFolder = StoreDeclaration("case-reports", .legacy)
    /// Reports in one answer, a few KiB each.
    private static let unsharedMax = 200

    /// A file holds an `Entry`.
    func addMigration(_ context: NodeContext) throws {
        try reports.migrate(.caseReports, from: Self.formerFolder, context) {
            [self] (id: Identifier, old: Entry) in try await adopt(old, as: id)
        }
    }

    /// Of this member's own record of an unshared report.
    func name(ofUnshared source: String) -> String { FiledReport.key("\(access.member)", source) }

    func unshared(among cases: [Case], after last: String) async throws
        -> [FiledReport]
    {
        var page: [FiledReport] = []
        for one in cases.filter({ $0.share == nil && $0.source > last })
            .sorted(by: { $0.source < $1.source }) where page.count < Self.unsharedMax
        {
            guard let found = try record(of: one),
                let filed = try await open(found)
            else { continue }
            page.append(filed)
        }
        return page
    }

    private func adopt(_ old: Entry, as id: Identifier) async throws {
        guard try all()[id] == nil else { return }
        var record: Identifier?
        if let report = old.report {
            record = try await reports.adopt(
                FiledReport(
                    authority: "\(access.member)", source: old.record, version: old.version,
                    duty: old.duty, report: report))
        }
        try update(id) { _ in
            Case(
                id: old.id, member: old.member, source: old.record, duty: old.duty,
                version: old.version, record: record.map { "\($0)" }, share: nil,
                isAmended: old.status == "amended", receivedMs: old.receivedMs,
                updatedMs: old.updatedMs, retraction: old.retraction)
        }
    }
}

extension CaseReporter {
    /// Files and shares, or retracts, the reports that only the authority has.
    func migrate(_ finder: CaseFinder) async throws {
        let authority = finder.duty.authority
        var after = ""
        var problem = (any Error)?.none
        while true {
            let page: [FiledReport] = try await calls.ask(authority, CaseMessage.unshared, after)
            guard let last = page.last, last.source > after else { break }
            after = last.source
            for unshared in page where unshared.authority == "\(authority)" {
                do {
                    if let source = Identifier(hex: unshared.source),
                        try wasReported(source, to: authority)
                    {
                        try await update(source, finder, unshared: unshared)
                    } else {
                        try await announceRetraction(
                            of: unshared.source, to: authority, because: "unconfirmed")
                    }
                } catch { problem = problem ?? error }
            }
        }
        if let problem { throw problem }
    }

    /// By the patient's access log, so that an authority cannot ask for a record of its choice.
    private func wasReported(_ source: Identifier, to authority: Identifier) throws -> Bool {
        guard let subject = try access.records.index.subject(of: source) else { return false }
        let found = try access.log.receipts(
            of: subject, newest: 1,
            where: {
                Identifier($0.member) == authority && !$0.hasTold
                    && $0.kind == AccessNote.Kind.export.rawValue
                    && $0.rule == AccessStep.duty.rawValue
                    && $0.records.contains(source.bytes.field)
            })
        return !found.receipts.isEmpty
    }
}
