import LedgerCore
import Synchronization
import Threads

/// A pack whose collection has begun: no version in it has keys any more.
package struct DoomedPack: Sendable {
    let record: PackRecord
}

/// Garbage collection of versions that the ledger will never refer to. The caller decides which:
/// windows and transactions are opaque to the vault.
///
/// Crash-safe: keys are deleted first, atomically with a marker for each pack left without keys.
/// Marked packs are removed from the catalogue, then from cache and backends; the marker goes last,
/// so collection can resume. Calls block on disk writes but await backends asynchronously.
extension Vault {
    /// Takes up to `limit` versions whose windows ended before `ms` (block time), without those
    /// that are still being put. Each MUST be settled, forgotten or given to `revisit`.
    package func takeEnded(before ms: UInt64, limit: Int) throws -> [NamedVersion] {
        // Snapshot first too: an upload may get a new transaction and finish during the scan.
        let before = incoming.withLock { $0 }
        let ended = try keystore.takeEnded(before: ms, limit: limit)
        let busy = incoming.withLock { $0 }.union(before)
        keystore.revisit(ended.filter { busy.contains($0.locator) })
        return ended.filter { !busy.contains($0.locator) }
    }

    /// Gives versions back that were taken.
    package func revisit(_ versions: [NamedVersion]) { keystore.revisit(versions) }

    /// Marks versions as committed to the ledger, so that they are kept.
    package func settle(_ versions: [NamedVersion]) throws {
        if !versions.isEmpty { try keystore.settle(versions) }
    }

    /// Destroys the keys of orphaned versions. Packs that hold nothing else are marked for
    /// collection; in other packs the undecryptable ciphertext stays.
    package func forget(_ orphans: [NamedVersion]) throws {
        try noting.withLock { _ in try doom(orphans) }
    }

    private func doom(_ orphans: [NamedVersion]) throws {
        let gone = Set(orphans.map(\.locator))
        var seen: Set<Identifier> = []
        var dead: [PackRecord] = []
        for orphan in orphans {
            for pack in try catalogue.packs(holding: orphan.locator)
            where seen.insert(pack).inserted {
                let record = try catalogue.record(of: pack)
                let isAlive = try record.entries.contains {
                    try !gone.contains($0.locator) && keystore.keeps($0.locator)
                }
                if !isAlive { dead.append(record.withoutEntries) }
            }
        }
        try keystore.forget(orphans, dooming: dead)
    }

    /// Packs whose collection has begun, at most `limit`.
    package func doomed(limit: Int) throws -> [DoomedPack] {
        try keystore.doomed(limit: limit).map(DoomedPack.init)
    }

    /// Takes a doomed pack out of the catalogue.
    package func strike(_ pack: DoomedPack) throws { try catalogue.collect(pack.record.pack) }

    /// Deletes a collected pack's cached copy and fragments, and stops their repair. Returns
    /// whether every backend succeeded.
    ///
    /// - Parameter isHasty: does not wait for backends that failed recently. Set it after the first
    ///   failure, because backups and merges wait for all packs.
    package func removeCopies(of pack: DoomedPack, isHasty: Bool = false) async -> Bool {
        guard await release(pack.record, isHasty: isHasty)?.isEmpty == true else { return false }
        // A replaced pack also has a pending deletion to clear.
        return (try? catalogue.locations.finish(pack.record)) != nil
    }

    /// Like `removeCopies`, but returns the backends that failed; `nil` if cancelled.
    func release(_ record: PackRecord, isHasty: Bool) async -> Set<String>? {
        await fetching.withTurn(record.pack) { () -> Set<String>? in
            // Under the lock, because a preceding fetch may have watched the pack again.
            guard await watch.forget(record.pack) else { return nil }
            cache.remove(record.pack)
            return await fragments.remove(record, isHasty: isHasty)
        } ?? nil
    }

    /// Notes that nothing is left of a pack.
    package func finish(_ pack: DoomedPack) throws { try keystore.finish(pack.record.pack) }
}
