import LedgerCore
import Synchronization
import Threads

/// Updates a catalogue that is older than the backends, as after a restore: packs that it lists may
/// have been merged and deleted since the backup.
extension Vault {
    /// Scans all fragments and adds the merged packs to the catalogue. Deletes nothing. MUST be
    /// called before versions are read.
    package func catchUp() async throws {
        var sweep = FragmentSweep(self, packsMax: Limits.sweptPacks, removes: false)
        repeat { _ = try await sweep.step() } while sweep.isLooking
    }

    /// Whether a catalogued pack of these versions has too few fragments left.
    func lacksPacks(of versions: Set<Identifier>) async throws -> Bool {
        for pack in Set(try versions.flatMap(catalogue.packs)) {
            let record = try catalogue.record(of: pack)
            if await fragments.count(record) < record.code.dataShards { return true }
        }
        return false
    }

    /// Catalogues a discovered pack in place of those whose versions it holds. Returns whether it
    /// did; it does not if too few fragments are readable.
    func adopt(_ pack: Identifier, _ found: [CatalogueRebuild.Found]) async throws -> Bool {
        guard
            let record = try? await CatalogueRebuild.record(pack, found, configuration, keys)
        else { return false }
        let isInPlace = try await BlockingPool.run { [self] in
            try noting.withLock { _ in
                try catalogue.merge(try packs(within: record), into: record)
            }
        }
        // Some of its fragments may be missing.
        if isInPlace { watch.owe(record) }
        return isInPlace
    }

    /// Rewrites a pack without the versions that have no keys.
    func refine(_ pack: Identifier) async throws {
        _ = try await rewriting.withTurn(Self.anyPack) { try await withdraw(pack) }
    }

    /// The catalogued packs whose segments with keys are all in `record`.
    private func packs(within record: PackRecord) throws -> [Identifier] {
        func parts(_ record: PackRecord) throws -> Set<CatalogueRebuild.Part> {
            let content = record.entries.filter { $0.kind == .content }
            return Set(
                try content.filter { try keystore.keeps($0.locator) }
                    .map(CatalogueRebuild.Part.init))
        }
        let held = try parts(record)
        return try Set(held.flatMap { try catalogue.packs(holding: $0.locator) }).sorted()
            .filter { try parts(catalogue.record(of: $0)).isSubset(of: held) }
    }
}

extension FragmentStore {
    /// Counts a pack's fragments, assuming that those on failing backends exist.
    fileprivate func count(_ record: PackRecord) async -> Int {
        await withTaskGroup(of: Bool.self) { group in
            for index in record.fragments.indices {
                let name = record.name(index)
                group.addTask {
                    guard let provider = provider(record.fragments[index]) else { return false }
                    do { return try await provider.head(name) != nil } catch { return true }
                }
            }
            return await group.reduce(0) { $0 + ($1 ? 1 : 0) }
        }
    }
}
