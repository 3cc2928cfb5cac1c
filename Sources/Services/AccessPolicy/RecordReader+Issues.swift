import Contracts
import LedgerCore
package import RecordStore
import SearchIndex

extension Records {
    /// The records that a DetectedIssue's newest version implicates; `nil` for one that is unknown.
    package func quoted(by issue: VersionRow) throws -> [FoundRecord?] {
        try index.ask { try $0.entries(issue.record) }.flatMap { entry -> [FoundRecord?] in
            guard entry.parameter == "implicated", case .reference(let type?, let id) = entry.value
            else { return [] }
            return [try index.found(type: type, fhirID: id)]
        }
    }
}

extension RecordReader {
    /// A DetectedIssue repeats the records that it implicates, so an objection to one covers it.
    func decide(issue: FoundRecord, _ operation: AccessOperation) throws -> AccessDecision {
        let own = try decide(issue.data, operation)
        guard own.isPermitted else { return own }
        var reader = self
        reader.steps.removeAll { $0 == .scope }
        return try records.quoted(by: issue.row).compactMap(\.self)
            .map { try reader.decide($0.data, .read) }.first { $0.step == .objection } ?? own
    }
}
