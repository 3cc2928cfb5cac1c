package import Crypto
import LedgerCore

/// Rebuilds a lost catalogue from the fragments on the backends; packs are self-describing.
package enum CatalogueRebuild {
    /// What a rebuild found.
    package struct Outcome: Sendable {
        /// Packs in the new catalogue.
        package let packs: Int
        /// Packs with too few good fragments, or whose table of contents cannot be decrypted.
        package let lost: [VaultError]
        /// Backends that could not be listed, each with the reason. No pack depended on them.
        package let unlisted: [String]
    }

    /// Unavailable backends may hold packs that the new catalogue would lack, so none was written.
    package struct Incomplete: Error {
        /// Each names a backend and the reason.
        package let failures: [String]
    }

    /// A fragment at a backend.
    struct Found {
        let header: FragmentHeader
        let name: String
        let provider: any StorageBackend
    }

    /// Identifies one segment of a version.
    struct Part: Hashable {
        let locator: Identifier
        let segment: UInt32

        init(_ entry: PackEntry) {
            locator = entry.locator
            segment = entry.segment
        }
    }

    /// Appends every pack that still has k good fragments to a new catalogue. A pack whose contents
    /// are all in other packs was merged: it is skipped, or removed again if it was appended first
    /// (larger packs go first, but sizes are padded). The next open rebuilds the lookup store.
    /// Needs about 70 bytes of memory per version.
    ///
    /// Unreferenced packs left by a crash are included too. Throws `refused` if a catalogue exists,
    /// and `Incomplete`. Changes nothing on the backends. An interrupted rebuild starts over.
    package static func run(
        _ configuration: VaultConfiguration, storageRootKey: SymmetricKey,
        earlierRootKeys: [SymmetricKey] = [], signer: CatalogueSigner
    ) async throws -> Outcome {
        let folder = Catalogue.folder(configuration.directory)
        guard try Posix.names(in: folder).isEmpty else {
            throw VaultError.refused("\(folder) is not empty")
        }
        let (packs, unlisted) = try await find(configuration.providers)
        // With fewer than k backends unlisted, every recoverable pack shows at least one fragment.
        let codes = [configuration.erasureCode, configuration.cold?.erasureCode].compactMap { $0 }
        let mayHidePacks = packs.isEmpty || codes.contains { unlisted.count >= $0.dataShards }
        guard unlisted.isEmpty || !mayHidePacks else { throw Incomplete(failures: unlisted) }
        let keys = StorageKeys(root: storageRootKey, earlier: earlierRootKeys)
        let draft = "\(folder).new"
        for name in try Posix.names(in: draft) { try Posix.remove("\(draft)/\(name)") }
        let log = try CatalogueLog(directory: draft, signer: signer, applied: nil) { _, _ in }
        var lost: [VaultError] = []
        var known = KnownParts()
        let found = packs.sorted {
            let left = $0.value[0].header.packSize
            let right = $1.value[0].header.packSize
            return (right, $0.key) < (left, $1.key)
        }
        for (id, fragments) in found {
            do {
                let record = try await record(id, fragments, configuration, keys)
                let parts = record.entries.filter { $0.kind == .content }.map(Part.init)
                if known.hold(parts) { continue }
                _ = try log.append(record, merging: known.add(parts, of: id))
            } catch let error as VaultError {
                switch error {
                case .unrecoverable(_, _, _, let failures) where !(unlisted + failures).isEmpty:
                    throw Incomplete(failures: unlisted + failures)
                case .unrecoverable, .damaged: lost.append(error)
                default: throw error
                }
            }
        }
        let index = Catalogue.index(configuration.directory)
        for name in try Posix.names(in: index) { try Posix.remove("\(index)/\(name)") }
        // Before the rename, or a crash could leave a catalogue that the keystore rejects as stale.
        try Keystore.accept(log.count, in: configuration, keys)
        try Posix.rename(draft, to: folder)
        try Posix.syncDirectory(configuration.directory)
        return Outcome(packs: known.packs, lost: lost, unlisted: unlisted)
    }

    /// Maps each segment to its pack in the new catalogue.
    private struct KnownParts {
        private var places: [Part: Identifier] = [:]
        private var counts: [Identifier: Int] = [:]

        var packs: Int { counts.count }

        func hold(_ parts: [Part]) -> Bool { parts.allSatisfy { places[$0] != nil } }

        /// Adds a pack. Returns the earlier packs that it fully contains.
        mutating func add(_ parts: [Part], of pack: Identifier) -> [Identifier] {
            var covered: [Identifier: Int] = [:]
            for part in parts {
                if let before = places.updateValue(pack, forKey: part) {
                    covered[before, default: 0] += 1
                }
            }
            counts[pack] = parts.count
            let merged = covered.filter { counts[$0.key] == $0.value }.keys.sorted()
            for before in merged { counts[before] = nil }
            return merged
        }
    }

    /// All fragments by pack, and the backends that could not be listed to the end. Reads headers
    /// only.
    private static func find(
        _ providers: [any StorageBackend]
    ) async throws -> (packs: [Identifier: [Found]], unlisted: [String]) {
        var found: [Identifier: [Found]] = [:]
        var unlisted: [String] = []
        for provider in providers {
            var cursor: String?
            do {
                repeat {
                    let page = try await provider.list(after: cursor)
                    for (name, header) in try await provider.headers(page.names) {
                        found[header.pack, default: []].append(
                            Found(header: header, name: name, provider: provider))
                    }
                    cursor = page.next
                } while cursor != nil
            } catch let error as VaultError {
                unlisted.append(failure(of: provider, error))
            }
        }
        return (found, unlisted)
    }

    private static func failure(of provider: any StorageBackend, _ error: any Error) -> String {
        "storage backend \(provider.name): \(Finding(error).reason)"
    }

    /// A pack's record: from any k good fragments, with every fragment's name computed again.
    static func record(
        _ id: Identifier, _ found: [Found], _ configuration: VaultConfiguration, _ keys: StorageKeys
    ) async throws -> PackRecord {
        var good: [Int: ArraySlice<UInt8>] = [:]
        var code = configuration.erasureCode
        var size = 0
        var failures: [String] = []
        for fragment in found where good.count < code.dataShards || good.isEmpty {
            var bytes: [UInt8]?
            do { bytes = try await fragment.provider.get(fragment.name) } catch {
                // An unavailable backend may still have the fragment; a damaged one is lost.
                if case VaultError.away = error {
                    failures.append(failure(of: fragment.provider, error))
                }
            }
            guard let bytes, Fragment.digest(of: bytes[...]).description == fragment.name else {
                continue
            }
            code = fragment.header.code
            size = fragment.header.packSize
            good[fragment.header.index] = bytes.dropFirst(Fragment.headerBytes)
        }
        guard let bytes = code.decode(good, size: size) else {
            throw VaultError.unrecoverable(
                pack: id, good: good.count, needed: code.dataShards, failures: failures)
        }
        let pack = try Pack(opening: bytes, id: id, keys: keys)
        guard configuration.providers.count >= code.count else {
            throw VaultError.refused("pack \(id) needs \(code.count) storage backends")
        }
        let fragments = Fragment.encode(bytes, id: id, code: code)
        let places = fragments.map { fragment in
            let name = Fragment.name(fragment.digest)
            return found.first { $0.name == name }?.provider
        }
        // Assign missing fragments to backends that hold no other fragment of the pack.
        var others = Placement(providers: configuration.providers, spare: code.parityShards)
            .choose(places.count { $0 == nil }, for: id, beside: places.compactMap { $0 })[...]
        let placed = try zip(fragments, places).map { fragment, place in
            guard let provider = place ?? others.popFirst() else {
                throw VaultError.refused("pack \(id) needs \(code.count) storage backends")
            }
            return PackRecord.PlacedFragment(provider: provider.name, digest: fragment.digest)
        }
        return PackRecord(pack, code: code, fragments: placed)
    }
}
