import FHIR
package import FHIRSearch
package import LedgerCore
package import NodeSupport
import RecordStore
import SearchIndex

/// Paging and errors of the audit log.
extension AccessLog {
    /// A page of a patient's audit events.
    package struct Page: Sendable {
        /// The newest first.
        package var receipts: [WireAccessReceipt] = []
        /// How many the patient has in all.
        package var total: UInt64 = 0
        /// The `before` argument for the next page; `nil` on the last.
        package var nextBefore: UInt64?
    }

    /// The events with these numbers, which must ascend. Blocking.
    package func receipts(numbered numbers: [UInt64]) throws -> [WireAccessReceipt] {
        guard !numbers.isEmpty else { return [] }
        return try folded { map in
            var batch = [EncodedEvent]()
            return try numbers.map { number in
                if number > batch.last?.number ?? 0, let position = try map.batch(holding: number) {
                    batch = try journal.batch(at: position).receipts
                }
                guard let first = batch.first?.number, number >= first,
                    number - first < UInt64(batch.count)
                else { throw NodeError(.damaged, "audit event \(number) is missing") }
                return try batch[Int(number - first)].receipt
            }
        }
    }

    static let lost = NodeError(
        .unavailable, "the audit log cannot be opened, so only break-glass reads are allowed",
        hint: "`cairn verify --data` reports the damage: restore access/log from a backup, or "
            + "rename it, then restart the node"
    )

    static let late = NodeError(
        .unavailable, "the list of all audit events is being rebuilt, for example after a restore",
        hint: "try again later; reads still work and are audited")

    /// Marks a restored directory, whose journal may be older than its root on the ledger.
    package static func noteRestore(_ directory: DataDirectory) throws {
        try FileSystem.writePrivate([], to: directory.accessRestored)
    }
}

extension SearchQuery {
    /// Whether a search with only `date` parameters matches a time, in ms since 1970.
    package func finds(dateMs ms: UInt64) -> Bool {
        let time = Int64(clamping: ms)
        let entry = SearchEntry("date", .date(lowMs: time, highMs: time))
        return matches([entry])
    }
}
