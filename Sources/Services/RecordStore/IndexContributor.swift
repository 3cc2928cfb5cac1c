package import FHIR
package import NodeSupport
package import SearchIndex

/// A feature that adds search entries of its own to the query index.
///
/// It is static because recovery and `cairn verify` index versions before any service is open. The
/// entries must follow from the arguments alone: verification computes them again and compares.
package protocol IndexContributor: Feature {
    /// Entries for one version.
    ///
    /// - Parameters:
    ///   - resource: as it is served; `nil` for a deletion.
    ///   - isCopy: whether another member is its custodian.
    static func indexEntries(
        of resource: JSONView?, _ row: VersionRow, isCopy: Bool
    ) -> [SearchEntry]
}
