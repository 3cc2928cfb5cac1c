package import LedgerCore
import SearchIndex

extension RecordIndex {
    /// The identifier system by which FHIR resources name members.
    static let memberSystem = "urn:cairn:member"

    /// The member that an Organization says it is, by an identifier.
    package func member(behind organization: VersionRow) throws -> Identifier? {
        for entry in try ask({ try $0.entries(organization.record) }) {
            if entry.parameter == "identifier", case .token(let system, let code) = entry.value,
                system == RecordIndex.memberSystem
            {
                return Identifier(hex: code)
            }
        }
        return nil
    }
}
