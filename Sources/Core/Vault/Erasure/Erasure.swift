package import LedgerCore
import Synchronization
import Threads

/// Erasing versions: first their keys, so that no copy of anything opens them any more, then what
/// is left of them. Whose versions, and whether they may go, is decided above.
///
/// `destroyKeys` leaves a note; whoever finds one calls `removeBytes` and `finish`. Each step may
/// be made again, so that a crash anywhere is gone on from.
extension Vault {
    /// Destroys the data keys and commitment secrets of versions. Blocking.
    ///
    /// - Parameters:
    ///   - erasure: names the note.
    ///   - plan: kept with it.
    ///   - step: called after each step of the keystore.
    package func destroyKeys(
        of locators: [Identifier], for erasure: LedgerCore.Digest, plan: [UInt8],
        _ step: (Keystore.DestructionStep) throws -> Void = { _ in }
    ) throws -> ErasureWork {
        try noting.withLock { _ in
            try destroyKeysNow(of: locators, for: erasure, plan: plan, step)
        }
    }

    private func destroyKeysNow(
        of locators: [Identifier], for erasure: LedgerCore.Digest, plan: [UInt8],
        _ step: (Keystore.DestructionStep) throws -> Void
    ) throws -> ErasureWork {
        if let begun = try keystore.works().first(where: { $0.erasure == erasure }) { return begun }
        var seen: Set<Identifier> = []
        var packs: [PackRecord] = []
        for locator in locators {
            for pack in try catalogue.packs(holding: locator) where seen.insert(pack).inserted {
                packs.append(try catalogue.record(of: pack).withoutEntries)
            }
        }
        let erased = Set(locators)
        // Packs whose place others have taken, and that are not yet gone everywhere.
        try catalogue.locations.replaced { record in
            guard record.entries.contains(where: { erased.contains($0.locator) }),
                seen.insert(record.pack).inserted
            else { return true }
            packs.append(record.withoutEntries)
            return true
        }
        let work = ErasureWork(erasure: erasure, plan: plan, packs: packs)
        try keystore.destroy(
            locators, noting: (Keystore.workKey(erasure), try work.row), step)
        return work
    }

    /// Erasures whose keys are gone and whose bytes may not be.
    package func begunErasures() throws -> [ErasureWork] { try keystore.works() }

    /// Removes what no key opens any more: the keystore's old files, and packs with their copies
    /// and fragments. Versions that shared a pack with erased ones go to a new one, sealed as they
    /// were. Returns whether every provider has let go.
    ///
    /// - Parameter step: called whenever a pack is out of the catalogue.
    package func removeBytes(
        of work: ErasureWork, _ step: @Sendable () -> Void = {}
    ) async throws -> Bool {
        try await BlockingPool.run { [keystore] in try keystore.compactAndPurge() }
        // A merge that had begun with one of the packs has ended by then, and left nothing.
        let isGone = try await rewriting.withTurn(Self.anyPack) {
            var isGone = true
            var lost: VaultError?
            for record in work.packs {
                // A node that stops does not wait for the rest.
                try Task.checkCancellation()
                do { try await withdraw(record.pack) } catch let error as VaultError {
                    // What others have in it may come back; the next packs do not wait for that.
                    guard case .unrecoverable = error else { throw error }
                    lost = error
                    continue
                }
                step()
                let hasLetGo = await removeCopies(
                    of: DoomedPack(record: record), isHasty: !isGone)
                isGone = isGone && hasLetGo
            }
            let hasNoOther = try await removeReplaced()
            if let lost { throw lost }
            return hasNoOther && isGone
        }
        guard let isGone else { throw CancellationError() }
        return isGone
    }

    /// Notes that nothing is left of an erasure's versions.
    package func finish(_ work: ErasureWork) throws { try keystore.finish(work) }

    /// Those of the versions of which there still are keys, or bytes that the catalogue names.
    package func remains(of locators: [Identifier]) throws -> [Identifier] {
        try locators.filter {
            try keystore.keeps($0) || !catalogue.packs(holding: $0).isEmpty
        }
    }

    /// How many of these fragments a provider still has. Throws where it does not tell in time.
    package func count(_ names: [LedgerCore.Digest], at provider: String) async throws -> Int {
        guard let provider = fragments.providers.first(where: { $0.name == provider }) else {
            return names.count
        }
        var left = 0
        for name in names.map(Fragment.name) {
            let size = try await fragments.patiently(
                provider, name, seconds: Limits.silenceSeconds
            ) { try await provider.head(name) }
            left += size == nil ? 0 : 1
        }
        return left
    }
}
