import LedgerCore
import Synchronization
import Threads

/// A catalogue that is older than what the providers have, as after a restore: since the backup was
/// made, packs that it names were merged into others, and are gone where the backup does not reach.
extension Vault {
    /// Looks at all fragments and takes those packs into the catalogue. Removes nothing. MUST be
    /// called before versions are read.
    package func catchUp() async throws {
        var sweep = FragmentSweep(self, packsMax: Limits.sweptPacks, removes: false)
        repeat { _ = try await sweep.step() } while sweep.isLooking
    }

    /// Whether one of the packs is gone that the catalogue names for these versions.
    func lacksPacks(of versions: Set<Identifier>) async throws -> Bool {
        for pack in Set(try versions.flatMap(catalogue.packs)) {
            let record = try catalogue.record(of: pack)
            if await fragments.count(record) < record.code.dataShards { return true }
        }
        return false
    }

    /// Puts a pack that was found in the place of those whose versions it holds. Returns whether it
    /// did; not where too little of it can be read now.
    func adopt(_ pack: Identifier, _ found: [CatalogueRebuild.Found]) async throws -> Bool {
        guard
            let record = try? await CatalogueRebuild.record(pack, found, configuration, keys)
        else { return false }
        let isInPlace = try await BlockingPool.run { [self] in
            try noting.withLock { _ in
                try catalogue.merge(try packs(within: record), into: record)
            }
        }
        // Some of its fragments may lack.
        if isInPlace { watch.owe(record) }
        return isInPlace
    }

    /// Writes a pack anew without what has no keys.
    func refine(_ pack: Identifier) async throws {
        _ = try await rewriting.withTurn(Self.anyPack) { try await withdraw(pack) }
    }

    /// The packs of the catalogue of which a pack holds all that has keys.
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
    /// How many fragments of a pack may be there: those that are, and those of which their
    /// providers do not tell.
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
