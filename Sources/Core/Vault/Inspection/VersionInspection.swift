import KeyValue
package import LedgerCore

/// A version that was opened from fragments.
package struct InspectedVersion: Sendable {
    package let locator: Identifier
    /// The commitment to the content, under the secret in the key slot.
    package let commitment: Commitment
    package let secret: LedgerCore.Digest
    package let sizeBytes: Int
    package let sidecar: [UInt8]
    /// `nil` above `Limits.inspectedBytes`; the commitment is then computed while streaming.
    package let content: [UInt8]?
}

extension VaultError {
    /// The error for a version that is not in the catalogue.
    package static func unnamed(_ locator: Identifier) -> VaultError {
        .damaged(place: "locator \(locator)", reason: "the catalogue lists no pack for it")
    }
}

extension VaultInspector {
    /// Rebuilds versions from fragments, never from the cache, and hands each to `visit`, ordered
    /// by where their packs lie in the catalogue; those without slot or pack come last.
    ///
    /// Throws what reading the catalogue or opening the keystore throws, and what `visit` throws.
    package func inspectVersions(
        _ locators: Set<Identifier>,
        _ visit: (Identifier, Result<InspectedVersion, any Error>) throws -> Void
    ) async throws {
        let keystore = try Keystore(
            path: Vault.keyrings(configuration.directory), keys: keys, readOnly: true)
        defer { keystore.close() }
        var locations: [Identifier: [Location]] = [:]
        var places: [Identifier: CataloguePosition] = [:]
        _ = try walk.run(from: nil) { position, record in
            if record.isCollected {
                for entry in record.pack.entries {
                    locations[entry.locator]?.removeAll { $0.pack == record.pack.pack }
                }
                return
            }
            for location in Location.all(pack: record.pack.pack, entries: record.pack.entries) ?? []
            where locators.contains(location.content.locator) {
                locations[location.content.locator, default: []].append(location)
                places[record.pack.pack] = position
            }
        }
        var packs = LastPack(inspector: self, places: places)
        for locator in Self.order(locations, places) {
            let found = (locations[locator] ?? []).sorted {
                $0.content.segment < $1.content.segment
            }
            let result: Result<InspectedVersion, any Error>
            do {
                result = .success(try await rebuild(locator, found, keystore, &packs))
            } catch { result = .failure(error) }
            try visit(locator, result)
        }
        for locator in locators.sorted() where locations[locator]?.isEmpty ?? true {
            try visit(locator, .failure(VaultError.unnamed(locator)))
        }
    }

    /// Sorts versions by position, so that each pack is reassembled once.
    private static func order(
        _ locations: [Identifier: [Location]], _ places: [Identifier: CataloguePosition]
    ) -> [Identifier] {
        locations.compactMap { locator, locations in
            locations.first.map { first in
                (locator, places[first.pack]?.number ?? .max, first.content.offset)
            }
        }.sorted { ($0.1, $0.2) < ($1.1, $1.2) }.map(\.0)
    }

    private func rebuild(
        _ locator: Identifier, _ locations: [Location], _ keystore: Keystore,
        _ packs: inout LastPack
    ) async throws -> InspectedVersion {
        guard let keys = try keystore.slot(locator)?.keys else {
            throw VaultError.unknown(locator: locator)
        }
        guard Location.isWhole(locations) else {
            throw VaultError.damaged(
                place: "locator \(locator)", reason: "the catalogue lists only some of its segments"
            )
        }
        var hasher = ContentHasher(secret: keys.secret)
        let size = locations.last?.content.contentRange.upperBound ?? 0
        var sidecar: [UInt8] = []
        var content: [UInt8] = []
        for location in locations {
            if size > Limits.inspectedBytes { content.removeAll(keepingCapacity: true) }
            let start = content.count
            let source = PackSource.memory(try await packs.fetch(location.pack))
            do { sidecar = try Vault.open(location, RunKeys(keys), source, into: &content) } catch {
                throw VaultError.damaged(
                    place: "locator \(locator), pack \(location.pack)", reason: "decryption failed")
            }
            hasher.update(content[start...])
        }
        guard let commitment = hasher.finish() else { throw VaultError.unknown(locator: locator) }
        return InspectedVersion(
            locator: locator, commitment: commitment, secret: keys.secret, sizeBytes: size,
            sidecar: sidecar, content: size > Limits.inspectedBytes ? nil : content)
    }

    /// Keeps the pack that was rebuilt last: versions beside each other share it.
    private struct LastPack {
        let inspector: VaultInspector
        let places: [Identifier: CataloguePosition]
        private var last: (id: Identifier, bytes: [UInt8])?

        init(inspector: VaultInspector, places: [Identifier: CataloguePosition]) {
            self.inspector = inspector
            self.places = places
        }

        mutating func fetch(_ id: Identifier) async throws -> [UInt8] {
            if let last, last.id == id { return last.bytes }
            guard let place = places[id] else {
                throw VaultError.damaged(place: "pack \(id)", reason: "not in the catalogue")
            }
            let record = try inspector.walk.record(file: place.file, offset: place.offset)
            let bytes = try await inspector.fragments.fetch(record).pack
            _ = try Pack(opening: bytes, id: id, keys: inspector.keys)
            last = (id, bytes)
            return bytes
        }
    }
}
