import LedgerCore
import Synchronization
import Threads

/// Writing packs anew: many small ones into a large one, or some into another tier.
///
/// The order makes a crash anywhere harmless. The new pack is durable before the catalogue puts it
/// in the others' place, in one step; until then nothing names it, and a sweep removes it. What is
/// left of the others is noted in the same step, and removed by `removeReplaced`. Sealed bytes are
/// copied as they are.
///
/// `Sources/Core/Vault/Merging/Replaced.swift` removes what is left.
extension Vault {
    /// Puts what has keys in these packs into a new one, which takes their place. Reads go on
    /// meanwhile. Returns `false`, and changes nothing, where there is nothing to write, or where
    /// an erasure or a collection took one of the packs or versions meanwhile.
    ///
    /// - Parameter tier: where the new pack lies.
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

    /// What can be read of these packs, joined. One that gives nothing is not tried again before
    /// the next start; where it cannot be read, a read tells of it.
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

    /// Writes a joined pack and puts it in the others' place.
    private func put(_ joined: consuming Joined, into tier: FragmentStore) async throws -> Bool {
        var joined = joined
        let (packs, used) = (joined.packs, joined.usedNanoseconds)
        let pack = try joined.builder.finish(keys)
        let record = try await spread(pack, into: tier)
        // Before the others' copies go: somebody may be reading while all providers are away.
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

    /// Not where a version has lost its keys since it was copied: its bytes must not live on in a
    /// pack that whoever destroyed them does not know.
    func replace(_ packs: [Identifier], with record: PackRecord) throws -> Bool {
        try noting.withLock { _ in
            let locators = Set(record.entries.map(\.locator))
            guard try locators.allSatisfy(keystore.keeps) else { return false }
            return try catalogue.merge(packs, into: record)
        }
    }

    /// Has a pack removed that did not come into the catalogue.
    func giveUp(_ record: PackRecord) async throws {
        // Whether it did will show at the next open.
        if catalogue.isUncertain { return }
        endSpreading(record)
        try await BlockingPool.run { [catalogue] in try catalogue.leave(record) }
    }

}
