package import Crypto
import LedgerCore

/// Makes a lost catalogue anew from the fragments at the providers: packs describe themselves.
package enum CatalogueRebuild {
    /// What a rebuild found.
    package struct Outcome: Sendable {
        /// Packs in the new catalogue.
        package let packs: Int
        /// Packs of which fragments are left, but too few good ones, or of which the table of
        /// contents does not open.
        package let lost: [VaultError]
        /// Backends that could not be listed, each with the reason. No pack depended on them.
        package let unlisted: [String]
    }

    /// Unavailable backends may hold packs that the new catalogue would lack, so none was written.
    package struct Incomplete: Error {
        /// Each names a backend and the reason.
        package let failures: [String]
    }

    /// A fragment at a provider.
    struct Found {
        let header: FragmentHeader
        let name: String
        let provider: any StorageBackend
    }

    /// What a pack may hold of a version.
    struct Part: Hashable {
        let locator: Identifier
        let segment: UInt32

        init(_ entry: PackEntry) {
            locator = entry.locator
            segment = entry.segment
        }
    }

    /// Rebuilds every pack that still has k good fragments and appends it to a new catalogue. One
    /// of which everything lies in others was merged into them, and is left out, or taken back
    /// where it came first: the largest do, but sizes are rounded. The lookup store follows at the
    /// next open of the vault. Remembers all versions meanwhile, at some 70 bytes each.
    ///
    /// Packs that a crash left behind without a catalogue record come back too; nothing refers to
    /// them. Throws `refused` where a catalogue exists, and `Incomplete`. Changes nothing at the
    /// providers. What a crash cuts off is begun anew.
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
            let (left, right) = ($0.value[0].header.packSize, $1.value[0].header.packSize)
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
        // Before it is in its place: a crash in between would leave one that the keys refuse.
        try Keystore.accept(log.count, in: configuration, keys)
        try Posix.rename(draft, to: folder)
        try Posix.syncDirectory(configuration.directory)
        return Outcome(packs: known.packs, lost: lost, unlisted: unlisted)
    }

    /// In which pack of the new catalogue each part of a version lies.
    private struct KnownParts {
        private var places: [Part: Identifier] = [:]
        private var counts: [Identifier: Int] = [:]

        var packs: Int { counts.count }

        func hold(_ parts: [Part]) -> Bool { parts.allSatisfy { places[$0] != nil } }

        /// Adds a pack. Returns those before it of which everything lies in this one.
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
        // What was not found lies, or is made again, where nothing else of the pack is.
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
