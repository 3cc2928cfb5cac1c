import LedgerCore
import Synchronization

/// Finds and deletes uncatalogued fragments, after a crash or a put that could not clean up.
///
/// A pack is deleted if none of its versions has keys, or if too few fragments were written to read
/// it. A pack with keys is kept: its transactions may be pending, or the catalogue may be damaged.
/// A pack that was to replace packs that are now gone is added to the catalogue.
package struct FragmentSweep {
    private struct Found {
        let header: FragmentHeader
        /// By index; a name may lie at several backends.
        var places: [(provider: any StorageBackend, name: String, index: Int)] = []
        /// The pack's versions, once it was opened.
        var locators: Set<Identifier>?
        /// The fragment count at the last attempt to open it.
        var tried = 0
        /// It holds uncatalogued versions, and no catalogued version needs it.
        var isKept = false

        var all: [CatalogueRebuild.Found] {
            places.map { place in
                let header = FragmentHeader(
                    pack: header.pack, index: place.index, code: header.code,
                    shardSize: header.shardSize, packSize: header.packSize)
                return CatalogueRebuild.Found(
                    header: header, name: place.name, provider: place.provider)
            }
        }
    }

    /// A backend and its listing cursor.
    private typealias Place = (provider: any StorageBackend, cursor: String?)

    private let vault: Vault
    private let reasons: Int
    private let packsMax: Int
    /// Whether to delete; otherwise packs are only added to the catalogue.
    private let removes: Bool
    private var places: [Place]
    /// Backends whose listing failed; they are retried later.
    private var away: [Place] = []
    private var found: [Identifier: Found] = [:]

    package init(_ vault: Vault) { self.init(vault, packsMax: Limits.sweptPacks) }

    init(_ vault: Vault, packsMax: Int, removes: Bool = true) {
        self.vault = vault
        self.packsMax = packsMax
        self.removes = removes
        reasons = vault.untidiness.withLock { $0 }
        places = vault.fragments.providers.map { ($0, nil) }
    }

    /// Nothing is left to look at or to decide.
    package var isDone: Bool { hasSeenAll && found.isEmpty }

    private var hasSeenAll: Bool { places.isEmpty && away.isEmpty }

    /// Whether the next step lists more fragments, not counting unavailable backends.
    package var isLooking: Bool { !places.isEmpty && found.count < packsMax }

    /// Scans more fragments, then deletes the orphaned ones. Returns how many it deleted.
    package mutating func step() async throws -> Int {
        let before = away
        away = []
        for place in before {
            // Skip backends that failed recently: a hung one would stall the step.
            let isAvoided = vault.fragments.standings.isAvoided(place.provider.name)
            if isAvoided { away.append(place) } else { places.append(place) }
        }
        var looked = 0
        while looked < Limits.sweptFragments, isLooking, let next = places.popLast() {
            do { looked += try await look(next) } catch {
                // After any error the page must be scanned again.
                away.append(next)
                guard case VaultError.away = error else { throw error }
            }
        }
        if isLooking { return 0 }
        var removed = 0
        for (pack, fragments) in found.sorted(by: { $0.key < $1.key }) {
            removed += try await judge(pack, fragments)
        }
        if isDone, removes { vault.isSwept(reasons) }
        return removed
    }

    /// Looks at a page of names. Returns how many there were.
    private mutating func look(_ place: Place) async throws -> Int {
        let (page, headers) = try await vault.fragments.look(
            at: place.provider, after: place.cursor)
        for (name, header) in headers where try isUnnamed(header.pack) {
            found[header.pack, default: Found(header: header)].places
                .append((place.provider, name, header.index))
        }
        if let next = page.next { places.append((place.provider, next)) }
        return page.names.count
    }

    /// Whether the pack is neither being written nor catalogued. Checked in that order, because a
    /// write ends by adding the record.
    private func isUnnamed(_ pack: Identifier) throws -> Bool {
        try vault.spreading.withLock { $0[pack] == nil } && !vault.catalogue.keeps(pack)
    }

    private mutating func judge(_ pack: Identifier, _ fragments: Found) async throws -> Int {
        guard try isUnnamed(pack) else {
            found[pack] = nil
            return 0
        }
        var locators = fragments.locators
        if locators == nil, fragments.places.count > fragments.tried {
            locators = try await open(pack, fragments)
            found[pack]?.locators = locators
            found[pack]?.tried = fragments.places.count
        }
        if let locators {
            // Versions that are also in a catalogued pack are left from an interrupted merge.
            let living = try locators.filter(vault.keystore.keeps)
            let known = try living.filter(vault.catalogue.containsWhole)
            if fragments.isKept, known.count < living.count { return 0 }
            // The pack may be newer than the catalogue, as after a restore.
            if try await vault.lacksPacks(of: known) {
                guard try await vault.adopt(pack, fragments.all) else { return 0 }
                found[pack] = nil
                guard living.count < locators.count else { return 0 }
                if removes {
                    // It may have been abandoned because a version in it was erased.
                    try await vault.refine(pack)
                } else {
                    _ = vault.younger.withLock { $0.insert(pack) }
                }
                return 0
            }
            guard known.count == living.count else {
                found[pack]?.isKept = true
                return 0
            }
        } else {
            // Unreadable: partly written before a crash, or fragments are unavailable or damaged.
            let indices = Set(fragments.places.map(\.index))
            guard hasSeenAll, indices.count < fragments.header.code.dataShards else { return 0 }
        }
        guard removes else {
            found[pack] = nil
            return 0
        }
        guard await vault.catalogue.slot.mayDelete() else { return 0 }
        for place in fragments.places {
            try await vault.fragments.patiently(
                place.provider, place.name, seconds: Limits.removalSeconds
            ) { try await place.provider.delete(place.name) }
        }
        vault.cache.remove(pack)
        found[pack] = nil
        return fragments.places.count
    }

    /// The versions in a pack; `nil` where it cannot be opened.
    private func open(_ pack: Identifier, _ fragments: Found) async throws -> Set<Identifier>? {
        var good: [Int: ArraySlice<UInt8>] = [:]
        for place in fragments.places where good.count < fragments.header.code.dataShards {
            // With a timeout, because backups and erasures wait for the step.
            let bytes = try await vault.fragments.patiently(
                place.provider, place.name, seconds: Limits.fetchSeconds
            ) { try await place.provider.get(place.name) }
            guard let bytes, Fragment.digest(of: bytes[...]).description == place.name else {
                continue
            }
            good[place.index] = bytes.dropFirst(Fragment.headerBytes)
        }
        guard
            let bytes = fragments.header.code.decode(good, size: fragments.header.packSize),
            let opened = try? Pack(opening: bytes, id: pack, keys: vault.keys)
        else { return nil }
        return Set(opened.entries.map(\.locator))
    }
}

extension Vault {
    /// Whether uncatalogued fragments may exist, after an unclean shutdown or a failed clean-up.
    package var needsSweep: Bool { untidiness.withLock { $0 > 0 } }

    /// Clears `needsSweep`, unless a new cause arose during the sweep.
    func isSwept(_ reasons: Int) { untidiness.withLock { if $0 == reasons { $0 = 0 } } }
}
