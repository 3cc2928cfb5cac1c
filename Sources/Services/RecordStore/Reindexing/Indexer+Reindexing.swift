package import FHIRSearch
import LedgerCore
package import SearchIndex
import Vault

extension Indexer {
    /// Reads a resource's newest version from the vault, and computes what a rebuild of the index
    /// would hold of it.
    package func reindex(
        _ row: IndexRow, with parameters: SearchParameters
    ) async throws -> ReindexedRow {
        // A file can be larger than memory, and its content is not searched.
        var sidecar: Sidecar
        let content: [UInt8]
        if row.type == "Binary" {
            sidecar = try Sidecar(bytes: try await vault.openSidecar(row.locator))
            content = sidecar.form == .fhirJSON ? try await vault.open(row.locator).content : []
        } else {
            let opened = try await vault.open(row.locator)
            sidecar = try Sidecar(bytes: opened.sidecar)
            content = opened.content
        }
        if sidecar.origin == nil {
            sidecar.patient = try row.subject ?? patient(of: sidecar, content)
        }
        let version = try IndexedVersion(
            sidecar: sidecar, content: content, locator: row.locator,
            contributors: index.contributors, parameters: parameters)
        var reindexed = ReindexedRow(row, entries: version.entries)
        reindexed.subject = version.patient
        reindexed.access = version.access.bytes
        return reindexed
    }
}
