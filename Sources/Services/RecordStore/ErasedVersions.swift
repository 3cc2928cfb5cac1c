package import LedgerCore
import LedgerRuntime
import Synchronization

/// Versions that the index leaves out, because their records were erased.
package struct ErasedVersions {
    /// By erasure, as the ledger knows it.
    package var known: [Digest: [ErasurePlan.Version]] = [:]
    /// Locators erased after the backup from which this node was restored.
    package var restored: Set<Identifier> = []
    /// The records of these locators.
    package var restoredRecords: Set<Identifier> = []
}

extension Indexer {
    /// Reads which versions and records a restore has left out.
    package func loadRestored(from receipts: ReceiptFolder) throws {
        let locators = try receipts.readRestored()
        let records = try receipts.readRestoredRecords()
        erased.withLock { erased in
            erased.restored = locators
            erased.restoredRecords = records
        }
    }

    /// The locators that a transaction wrote, without those erased since.
    ///
    /// Versions that this node just wrote need no ledger lookup. Others are being replayed, as in
    /// an index rebuild, and their keys may be gone.
    func living(_ transaction: UnverifiedTransaction) throws -> [Identifier] {
        let attached = transaction.attachment.writes
        let all = attached.filter { $0.satisfiedBy == nil }.map(\.locator)
        let isKnown = expected.withLock { expected in all.allSatisfy { expected[$0] != nil } }
        if isKnown { return all }
        let writes = try RecordsCommand.writes(transaction.intent.command)
        var living: [Identifier] = []
        for (write, place) in zip(writes, attached) where place.satisfiedBy == nil {
            if let erasure = try state.erasure(of: write.record) {
                let version = ErasurePlan.Version(
                    record: write.record, version: write.previous + 1, locator: place.locator,
                    transaction: transaction)
                erased.withLock { $0.known[erasure, default: []].append(version) }
            } else if !erased.withLock({ $0.restored.contains(place.locator) }) {
                living.append(place.locator)
            }
        }
        return living
    }

    /// The reservations to take for an id or for criteria.
    ///
    /// A restored ledger may lack the erasure that released them. The write then takes derived
    /// ones, which concurrent writes of the same id also compete for.
    func reservations(for text: String, _ ids: (String) -> [Digest]) throws -> [Digest] {
        let own = ids(text)
        let erasedSinceBackup = erased.withLock { $0.restoredRecords }
        guard !erasedSinceBackup.isEmpty else { return own }
        for id in own {
            guard let held = try state.claim(id, of: member, nowMs: 0),
                let holder = Identifier(held.record), erasedSinceBackup.contains(holder)
            else { continue }
            return try reservations(for: "\(text)&\(holder)", ids)
        }
        return own
    }
}
