import LedgerCore
import Synchronization
import Threads

/// Rewriting packs: merging small ones, or moving them to another tier.
///
/// Crash-safe: the new pack is durable before one catalogue record replaces the old ones; until
/// then it is unreferenced, and a sweep removes it. The same step queues the old packs for
/// `removeReplaced`. Ciphertext is copied unchanged.
extension Vault {
    /// Replaces packs with a new one that holds their versions that still have keys. Reads continue
    /// meanwhile. Returns `false` and changes nothing if there is nothing to write, or if one of
    /// the packs or versions was erased or collected meanwhile.
    ///
    /// - Parameter tier: where the new pack is stored.
    @discardableResult
    func merge(_ packs: [Identifier], into tier: FragmentStore) async throws -> Bool {
        let isDone = try await rewriting.withTurn(Self.anyPack) {
            try checkFreeSpace()
            guard let joined = try await joinReadable(packs) else { return false }
            return try await put(joined, into: tier)
        }
        guard let isDone else { throw CancellationError() }
        return isDone
    }

    /// Joins the readable packs. One that contributes nothing is not retried until the next start;
    /// read errors are left for client reads to report.
    private func joinReadable(_ packs: [Identifier]) async throws -> Joined? {
        var joined = Joined()
        let younger = younger.withLock { $0 }
        for pack in packs where try catalogue.keeps(pack) {
            do {
                if !younger.contains(pack) {
                    try await add(try catalogue.record(of: pack), to: &joined)
                }
            } catch { try Task.checkCancellation() }
            if joined.packs.last != pack { catalogue.small.withLock { $0.remove(pack) } }
        }
        return joined.builder.isEmpty ? nil : joined
    }

    /// Writes a joined pack and replaces its sources with it.
    private func put(_ joined: consuming Joined, into tier: FragmentStore) async throws -> Bool {
        var joined = joined
        let packs = joined.packs
        let used = joined.usedNanoseconds
        let pack = try joined.builder.finish(keys)
        let record = try await spread(pack, into: tier)
        // Cache it before the old copies go, so that reads work even with all backends down.
        if let used { await keepCopy(pack, as: record, usedNanoseconds: used) }
        for old in packs { moves.note(old, joined.move(from: old, to: pack)) }
        do {
            let isInPlace = try await BlockingPool.run { [self] in
                try replace(packs, with: record)
            }
            guard isInPlace else {
                try await giveUp(record)
                return false
            }
        } catch {
            try? await giveUp(record)
            throw error
        }
        tend(record)
        merged.add(packs.count, ordering: .relaxed)
        return true
    }

    /// Replaces packs, unless a version lost its keys since it was copied: its ciphertext must not
    /// survive in a pack that the erasure does not know.
    func replace(_ packs: [Identifier], with record: PackRecord) throws -> Bool {
        try noting.withLock { _ in
            let locators = Set(record.entries.map(\.locator))
            guard try keystore.kept(Array(locators)) == locators else { return false }
            return try catalogue.merge(packs, into: record)
        }
    }

    /// Queues for deletion a pack that did not enter the catalogue.
    func giveUp(_ record: PackRecord) async throws {
        // The record may be on disk; the next open decides.
        if catalogue.isUncertain { return }
        endSpreading(record)
        try await BlockingPool.run { [catalogue] in try catalogue.leave(record) }
    }

}
