import FHIR
package import FHIRSearch
package import LedgerCore
package import NodeSupport
import RecordStore
import SearchIndex

/// A page of it, and why there is none.
extension AccessLog {
    /// A page of a patient's receipts.
    package struct Page: Sendable {
        /// The newest first.
        package var receipts: [WireAccessReceipt] = []
        /// How many the patient has in all.
        package var total: UInt64 = 0
        /// What the next page is before; `nil` where there is none.
        package var nextBefore: UInt64?
    }

    static let lost = NodeError(
        .unavailable, "the audit log cannot be opened, so only break-glass reads are allowed",
        hint: "`cairn verify --data` reports the damage: restore access/log from a backup, or "
            + "rename it, then restart the node"
    )

    static let late = NodeError(
        .unavailable, "the list of all audit events is being rebuilt, for example after a restore",
        hint: "try again later; reads still work and are audited")

    /// Says in a restored folder that its journal may be older than what the ledger has of it.
    package static func noteRestore(_ directory: DataDirectory) throws {
        try FileSystem.makeDirectory(directory.access, mode: 0o700)
        try FileSystem.write([], to: directory.accessRestored, mode: 0o600)
    }
}

extension SearchQuery {
    /// Whether a time, in ms since 1970, is one that a search by `date` alone asks for.
    package func finds(dateMs ms: UInt64) -> Bool {
        let time = Int64(clamping: ms)
        let entry = SearchEntry("date", .date(lowMs: time, highMs: time))
        return matches([entry])
    }
}
