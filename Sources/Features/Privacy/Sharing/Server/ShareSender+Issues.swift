import ChainStore
import FHIR
import FoundationEssentials
import LedgerCore
import LedgerRuntime
package import RecordStore

extension Records {
    /// The records that a DetectedIssue may quote; `nil` for one that is gone.
    package func implicated(in row: VersionRow) async throws -> [FoundRecord?] {
        guard row.type == "DetectedIssue", !row.deleted else { return [] }
        var all = [FoundRecord?]()
        for reference in try await open(row).parsed().references("implicated") {
            guard case .relative(let type, let id, _) = reference.target else { continue }
            let found = try index.found(type: type, fhirID: id)
            all.append(found?.row.deleted == false ? found : nil)
        }
        return all
    }
}

/// In the share of a whole patient, a DetectedIssue goes only with all the records that it quotes.
extension ShareSender {
    func quotesBeyond(_ given: Given, _ row: VersionRow, of patient: Identifier) async throws
        -> Bool
    {
        guard given.records.isEmpty else { return false }
        return try await records.implicated(in: row).contains { found in
            guard let found else { return true }
            guard let subject = found.data.subject else { return false }
            return try subject != patient || !isOwn(found.row.record) || !reaches(given, found)
        }
    }

    /// The earlier DetectedIssues that quote a record which a version withdraws.
    func issues(
        quoting withdrawn: [Data], before found: Found, _ given: Given, of patient: Identifier
    ) async throws -> [Data] {
        guard given.records.isEmpty, !withdrawn.isEmpty else { return [] }
        var issues = [Data]()
        for issue in try records.index.found(ofSubject: patient) where issue.data.share == nil {
            let quoted = try await records.implicated(in: issue.row).compactMap {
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
