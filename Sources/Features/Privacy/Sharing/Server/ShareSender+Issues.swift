package import CairnKit
import FoundationEssentials

extension VersionRow {
    /// The records that a DetectedIssue may quote; `nil` for one that is gone.
    package func implicated(in records: Records) async throws -> [FoundRecord?] {
        guard type == "DetectedIssue", !deleted else { return [] }
        var all = [FoundRecord?]()
        for reference in try await records.open(self, for: .rule).parsed().references("implicated")
        {
            guard case .relative(let type, let id, _) = reference.target else { continue }
            let found = try records.index.found(type: type, fhirID: id)
            all.append(found?.row.deleted == false ? found : nil)
        }
        return all
    }
}

/// A DetectedIssue goes only where all the records that it quotes could go.
extension ShareSender {
    func quotesBeyond(_ given: Given, _ row: VersionRow, of patient: Identifier) async throws
        -> Bool
    {
        guard row.type == "DetectedIssue" else {
            return try Lineage.relation(ofType: row.type) == .quotes
                && records.index.lineage.sources(of: row).contains {
                    try state.isGone($0.id, $0.found)
                }
        }
        return try await isBeyond(
            given, row.implicated(in: records) + records.index.quoted(by: row), of: patient)
    }

    private func isBeyond(_ given: Given, _ quoted: [FoundRecord?], of patient: Identifier) throws
        -> Bool
    {
        // A share that names the issue need not name the quoted records, but labels, periods and
        // objections still apply to them.
        var given = given
        if !given.records.isEmpty { given.rule.records = [] }
        return try quoted.contains { found in
            guard let found, !found.row.deleted else { return true }
            guard let subject = found.data.subject else { return false }
            // It would go on quoting a merged Patient's record after the merge is undone.
            return try subject != patient || !isOwn(found.row.record) || !reaches(given, found)
        }
    }

    private func issues(in given: Given, of patient: Identifier) throws -> [VersionRow] {
        let named = given.records
        return try records.index.records(ofSubject: patient, type: "DetectedIssue").filter {
            try (named.isEmpty || named.contains($0.record)) && isOwn($0.record)
        }
    }

    /// The DetectedIssues that a share names but may not carry, and the changed records that they
    /// quote: the share has to pass their versions to withdraw the issues, but sends none of them.
    func barredIssues(namedBy given: Given, of patient: Identifier) throws
        -> (issues: [Data], causes: [Identifier])
    {
        var barred = [Data]()
        var causes = Set<Identifier>()
        for issue in given.records.isEmpty ? [] : try issues(in: given, of: patient) {
            let quoted = try records.index.quoted(by: issue)
            guard try isBeyond(given, quoted, of: patient) else { continue }
            barred.append(issue.record.bytes.field)
            causes.formUnion(quoted.compactMap { $0?.row }.filter { $0.version > 1 }.map(\.record))
        }
        return (barred, causes.subtracting(given.records).sorted())
    }

    /// The DetectedIssues up to a height that quote a record which objections keep back. The
    /// grantee's node could judge them only by their own dates.
    func issues(barredBy objections: [AccessRule], in given: Given, through height: UInt64) throws
        -> [Data]
    {
        guard !objections.isEmpty, let patient = try subject(of: given) else { return [] }
        var opposed = given
        opposed.objections = objections
        return try issues(in: given, of: patient).filter { issue in
            let quoted = try records.index.quoted(by: issue)
            return try isBeyond(opposed, quoted, of: patient)
                && !isBeyond(given, quoted, of: patient)
                && records.index.places(of: issue.record).contains { $0.place.height <= height }
        }.map(\.record.bytes.field)
    }

    /// The earlier DetectedIssues that quote a record which a version withdraws.
    func issues(
        quoting withdrawn: [Data], before found: Found, _ given: Given, of patient: Identifier
    ) async throws -> [Data] {
        guard given.records.isEmpty, !withdrawn.isEmpty else { return [] }
        var issues = [Data]()
        for issue in try records.index.found(ofSubject: patient) where issue.data.share == nil {
            let quoted = try await issue.row.implicated(in: records).compactMap {
                $0?.row.record.bytes.field
            }
            guard quoted.contains(where: withdrawn.contains),
                try records.index.places(of: issue.row.record).contains(where: {
                    $0.place.height < found.place.height
                })
            else { continue }
            issues.append(issue.row.record.bytes.field)
        }
        return issues
    }
}
