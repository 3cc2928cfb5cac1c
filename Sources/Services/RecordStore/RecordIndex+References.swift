package import LedgerCore
import SearchIndex

extension RecordIndex {
    /// This member's Provenances that refer to a record by a search parameter.
    package func provenances(_ parameter: String, _ row: VersionRow) throws -> [FoundRecord] {
        try ask { try $0.resources(naming: row.fhirID, type: row.type, parameter: parameter) }
            .map(found).filter { $0.row.type == "Provenance" && $0.data.share == nil }
    }

    /// What a record refers to by a search parameter.
    package func references(_ parameter: String, of record: Identifier) throws
        -> [(type: String, id: String)]
    {
        try ask { try $0.entries(record) }.compactMap { entry in
            guard entry.parameter == parameter, case .reference(let type?, let id) = entry.value
            else { return nil }
            return (type, id)
        }
    }

    /// The height of the block that wrote a version; 0 if that version is lost.
    func height(of record: Identifier, _ version: UInt32) throws -> UInt64 {
        try ask { try $0.version(record, UInt64(version)) }?.height ?? 0
    }

    /// The records that a DetectedIssue's newest version implicates; `nil` for one that is unknown.
    package func quoted(by issue: VersionRow) throws -> [FoundRecord?] {
        try lineage.sources(of: issue).map(\.found)
    }
}
