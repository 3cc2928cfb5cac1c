import KeyValue
import LedgerCore
import Synchronization
import Threads

/// A version with what can be sealed before it is known which pack it comes into.
///
/// One reference, for it passes through many hands.
final class SealingVersion: Sendable {
    let version: VersionToSeal
    let keys: VersionKeys
    let slot: Keystore.NewSlot
    /// `nil` for large content, which is sealed into its packs.
    let runs: SealedRuns?

    /// Draws a data key and seals.
    init(_ version: VersionToSeal, _ keystore: Keystore) throws {
        self.version = version
        keys = VersionKeys(secret: version.secret)
        slot = try keystore.seal(
            keys, of: version.locator, into: version.compartment, naming: version.naming)
        let isSmall = version.content.count <= SealedRuns.contentBytesMax
        runs = isSmall ? try SealedRuns(version, keys) : nil
    }
}

extension Vault {
    /// Seals versions and makes them durable, all or none, in the order given. Calls that meet
    /// share a pack and its disk writes.
    ///
    /// Throws `refused` for a locator used before, a sidecar beyond its limit or too many versions;
    /// `busy`; `full`; `providersUnavailable`.
    ///
    /// - Parameter isUrgent: for copies that somebody needs in an emergency: they wait for no other
    ///   writes, take of the space that those leave free, and begin with as many fragments as open
    ///   them.
    package func put(
        _ versions: [VersionToSeal], isUrgent: Bool = false
    ) async throws -> [SealedVersion] {
        guard !versions.isEmpty else { return [] }
        guard versions.count <= Limits.packVersions else {
            throw VaultError.refused("too many versions in one write: \(versions.count)")
        }
        guard versions.allSatisfy({ $0.sidecar.count <= Limits.sidecarBytes }) else {
            throw VaultError.refused("the sidecar exceeds \(Limits.sidecarBytes) bytes")
        }
        let locators = versions.map(\.locator)
        try reserve(locators)
        defer { release(locators) }
        let sealing = try versions.map { try SealingVersion($0, keystore) }
        let sizeBytes = versions.reduce(0) { $0 + $1.sizeBytes }
        if isUrgent {
            try await commit(sealing, isUrgent: true)
        } else if sizeBytes > Limits.packPlaintextBytes {
            // It would share no pack, and small writes would wait behind it.
            let place = try await storing.enter()
            defer { withExtendedLifetime(place) {} }
            try await commit(sealing)
        } else {
            try await commits.submit(sealing, sizeBytes: sizeBytes)
        }
        return versions.map {
            SealedVersion(
                locator: $0.locator, paddedSizeBytes: Padme.padded($0.content.count),
                commitment: $0.commitment ?? Commitment(content: $0.content, secret: $0.secret))
        }
    }

    /// Commits one group: packs, then fragments and slots side by side, then the catalogue.
    func commit(_ versions: [SealingVersion], isUrgent: Bool = false) async throws {
        try checkFreeSpace(isUrgent: isUrgent)
        let slots = versions.map(\.slot)
        async let slotsKept: Void = BlockingPool.run { [keystore] in try keystore.put(slots) }
        var stored: [PackRecord] = []
        do {
            try await sealPacks(versions) { pack in
                let record = try await spread(pack, isUrgent: isUrgent)
                stored.append(record)
                await keepCopy(pack, as: record)
            }
            try await slotsKept
            try await record(stored)
        } catch {
            try? await slotsKept
            await undo(stored, slots: slots)
            for record in stored { cache.remove(record.pack) }
            throw error
        }
    }

    /// Writes a pack's fragments. It counts as under way until `record` or `undo`.
    ///
    /// - Parameters:
    ///   - tier: where they go; without it, where new ones do.
    ///   - isUrgent: whether as many as open it are enough; the others follow.
    func spread(
        _ pack: Pack, into tier: FragmentStore? = nil, isUrgent: Bool = false
    ) async throws -> PackRecord {
        spreading.withLock { $0[pack.id] = true }
        do {
            // As it is now: providers may have come and gone while packs were read to be merged.
            let now = fragments
            var store = tier?.isCold == true ? now.cold ?? now : now
            if isUrgent { store.margin = 0 }
            let stored = try await store.put(pack)
            spreading.withLock { $0[pack.id] = stored.isWhole }
            return stored.record
        } catch {
            // Providers that failed a write may have failed to remove it, too.
            untidiness.withLock { $0 += 1 }
            spreading.withLock { $0[pack.id] = nil }
            throw error
        }
    }

    /// Appends packs to the catalogue. Fragments that they lack are made from now on.
    func record(_ records: [PackRecord]) async throws {
        try await BlockingPool.run { [catalogue, keystore] in
            let count = try catalogue.append(records)
            // They are durable: a note that fails is no reason to take them back.
            try? keystore.remember(catalogueRecords: count)
        }
        for record in records { tend(record) }
    }

    /// Has fragments made that a pack of the catalogue lacks.
    func tend(_ record: PackRecord) {
        // In this order: a scrub sees at any time that they are owed, and not lost.
        if spreading.withLock({ $0[record.pack] }) == false { watch.owe(record) }
        endSpreading(record)
    }

    /// Returns whether all fragments are there; `nil` for a pack that was not being spread.
    @discardableResult
    func endSpreading(_ record: PackRecord) -> Bool? {
        spreading.withLock { $0.removeValue(forKey: record.pack) }
    }

    /// Removes what a failed commit wrote, unless the catalogue may name it already.
    func undo(_ records: [PackRecord], slots: [Keystore.NewSlot]) async {
        if catalogue.isUncertain { return }
        let named = records.contains { (try? catalogue.record(of: $0.pack)) != nil }
        if named {
            // What stays is collected once its window has ended, and the rest by a sweep.
            for record in records where (try? catalogue.keeps(record.pack)) == true { tend(record) }
            for record in records { endSpreading(record) }
            untidiness.withLock { $0 += 1 }
            return
        }
        for record in records {
            // What was given up may still arrive at its provider.
            let isGone = await fragments.remove(record).isEmpty
            let isWhole = endSpreading(record)
            if isWhole == false || !isGone { untidiness.withLock { $0 += 1 } }
        }
        _ = try? await BlockingPool.run { [keystore] in
            try keystore.delete(slots.map(\.locator))
            try keystore.settle(slots.compactMap(\.named))
        }
    }

    /// Keeps a copy of a pack that cannot be read in place, as if it had been used then, or now.
    func keepCopy(_ pack: Pack, as record: PackRecord, usedNanoseconds: Int? = nil) async {
        guard fragments.ownFragments(record) == nil else { return }
        _ = try? await BlockingPool.run { [cache] in
            cache.put(pack.id, pack.bytes, usedNanoseconds: usedNanoseconds)
        }
    }

    /// Fills packs in the versions' order. A version that does not fit into what is left of a pack
    /// starts a new one; one beyond a pack's size is cut into segments, a pack each.
    private func sealPacks(_ versions: [SealingVersion], store: (Pack) async throws -> Void)
        async throws
    {
        let total = versions.reduce(0) { $0 + $1.version.sizeBytes + 192 }
        let capacity = min(total, Limits.packPlaintextBytes)
        var builder = PackBuilder(capacity: capacity)
        func cut() async throws {
            try await store(try builder.finish(keys))
            builder = PackBuilder(capacity: capacity)
        }
        for sealing in versions {
            let version = sealing.version
            let room = Limits.packPlaintextBytes - builder.plaintextSize
            if !builder.isEmpty,
                version.sizeBytes > room || builder.versionCount >= Limits.packVersions
            {
                try await cut()
            }
            if let runs = sealing.runs {
                builder.add(runs)
                continue
            }
            var rest = version.content[...]
            var segment: UInt32 = 0
            while true {
                let part = rest.prefix(Limits.packPlaintextBytes)
                rest = rest.dropFirst(part.count)
                try builder.addSegment(
                    part, locator: version.locator, segment: segment, isFinal: rest.isEmpty,
                    dataKey: sealing.keys.dataKey)
                if rest.isEmpty { break }
                segment += 1
                try await cut()
            }
            try builder.addSidecar(
                version.sidecar, locator: version.locator, dataKey: sealing.keys.dataKey)
        }
        if !builder.isEmpty { try await store(try builder.finish(keys)) }
    }
}
