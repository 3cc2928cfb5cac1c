import KeyValue
import LedgerCore
import SwiftProtobuf

/// The lookup store over the catalogue: version → packs, pack → place of its record.
///
/// Derived: it can be deleted at any time while the vault is closed and is rebuilt at the next
/// open. Its own log is off; every batch carries the catalogue position that it brings the store
/// to, so after a crash the tail of the catalogue is applied again.
///
/// Keys: 0 → position; 1 ‖ locator ‖ segment (4) → `WireLocation`; 2 ‖ pack id → `PackRow`; 3 ‖
/// backend's name ‖ 0 ‖ pack id → `WirePackRecord` of a replaced pack, until that backend has
/// deleted it; with an empty name, until deletion was attempted on all.
struct Locations: Sendable {
    let store: KeyValueStore
    var cold = ColdProviders([])
    /// Days since 1970.
    var today: @Sendable () -> Int = VaultConfiguration.today

    /// The first segments of recently read versions, by locator.
    let firsts = DecodedRows<Identifier, Location>(countMax: Limits.decodedRows)

    static let positionKey: [UInt8] = [0]

    static func options(readOnly: Bool) -> KeyValueOptions {
        var options = KeyValueOptions()
        options.readOnly = readOnly
        options.writeAheadLog = false
        // Each row is written again when its pack is merged, which is often before a flush.
        options.writeBufferBytes = 16 << 20
        // A row repeats its locator, and so shrinks to half.
        options.compressesOldRows = true
        return options
    }

    /// The last catalogue position applied; `nil` for a fresh store.
    func position() throws -> CataloguePosition? {
        guard let bytes = try vaultErrors({ try store.get(Self.positionKey) }) else { return nil }
        guard let position = CataloguePosition(bytes) else { throw damaged("the position") }
        return position
    }

    /// Applies a catalogue record, which adds, replaces or collects packs. MUST be called in
    /// catalogue order.
    ///
    /// - Parameter isRebuilding: last use and pending deletions are unknown.
    func apply(
        _ record: PackRecord, isCollected: Bool, replacing old: [PackRecord] = [],
        isRebuilding: Bool = false, at position: CataloguePosition
    ) throws {
        var batch = WriteBatch()
        let isCold = isCold(record)
        // A move does not count as a use, and a rebuild must not recall cold packs.
        let used = try old.compactMap { try row(of: $0.pack)?.state?.usedDay }.max() ?? today()
        // The rows of versions that move are overwritten below, and need no deletion.
        let moved = Set(old.isEmpty ? [] : Self.keys(of: record))
        for old in old {
            for key in Self.keys(of: old) where !moved.contains(key) { batch.delete(key) }
            batch.delete(Self.key(pack: old.pack))
            if !isRebuilding, old.pack != record.pack {
                batch.put(Self.replacedKey(old.pack), try old.wire.serializedBytes())
            }
        }
        let state = PackRow.State(
            weight: record.weight, usedDay: isCold && isRebuilding ? 0 : used, isCold: isCold)
        try apply(record, as: isCollected ? nil : state, at: position, in: &batch)
        batch.put(Self.positionKey, try position.wire.serializedBytes())
        try vaultErrors { try store.write(batch, durable: false) }
    }

    /// `state`: `nil` where the pack is not kept any more.
    private func apply(
        _ record: PackRecord, as state: PackRow.State?, at position: CataloguePosition,
        in batch: inout WriteBatch
    ) throws {
        guard let locations = Location.all(pack: record.pack, entries: record.entries) else {
            throw VaultError.damaged(
                place: "catalogue record \(position.number)", reason: "its entries are inconsistent"
            )
        }
        // Sorted, because the store inserts adjacent keys faster.
        for location in locations.sorted(by: { $0.content.locator < $1.content.locator }) {
            if state == nil {
                batch.delete(Self.key(location.content))
            } else {
                batch.put(Self.key(location.content), try location.encoded)
            }
        }
        if let state {
            batch.put(Self.key(pack: record.pack), PackRow(position, state).encoded)
        } else {
            batch.delete(Self.key(pack: record.pack))
        }
    }

    /// The packs of a version in order, or none. Throws `damaged` where some are missing.
    func version(_ locator: Identifier) throws -> [Location] {
        let locations = try segments(locator)
        guard locations.isEmpty || Location.isWhole(locations) else {
            throw VaultError.damaged(
                place: "locator \(locator)", reason: "the catalogue lists only some of its segments"
            )
        }
        return locations
    }

    /// The listed segments of a version in order; none if the first is missing.
    func segments(_ locator: Identifier) throws -> [Location] {
        let location = try vaultErrors {
            try firsts.value(of: locator, in: store, at: [1] + locator.bytes + [0, 0, 0, 0]) {
                guard let location = Location($0) else { throw damaged("locator \(locator)") }
                return location
            }
        }
        guard let location else { return [] }
        return location.content.isFinal ? [location] : try scan(locator)
    }

    /// The packs that hold any part of a version, also where some of it is missing.
    func packs(holding locator: Identifier) throws -> [Identifier] {
        // A scan seeks in every level of the store, where a point read asks the filters.
        let first = try vaultErrors { try store.get([1] + locator.bytes + [0, 0, 0, 0]) }
        if let only = first.flatMap({ Location($0) }), only.content.isFinal { return [only.pack] }
        return try scan(locator).map(\.pack)
    }

    private func scan(_ locator: Identifier) throws -> [Location] {
        var rows: [Location?] = []
        try vaultErrors {
            try store.scan(prefix: [1] + locator.bytes) { _, value in
                rows.append(Location([UInt8](value)))
                return .continue
            }
        }
        let locations = rows.compactMap { $0 }
        guard locations.count == rows.count else { throw damaged("locator \(locator)") }
        return locations
    }

    /// Whether the catalogue keeps a pack.
    func keeps(_ pack: Identifier) throws -> Bool {
        try vaultErrors { try store.get(Self.key(pack: pack)) } != nil
    }

    /// Up to `limit` pack ids in order, starting after `pack` if given.
    func packs(after pack: Identifier?, limit: Int) throws -> [Identifier] {
        var packs: [Identifier] = []
        // The first key behind the pack's own.
        let start = pack.map { Self.key(pack: $0) + [0] }
        try vaultErrors {
            try store.scan(prefix: [2], from: start) { key, _ in
                Identifier(key.dropFirst()).map { packs.append($0) }
                return packs.count < limit ? .continue : .stop
            }
        }
        return packs
    }

    /// Whether any part of a version is kept.
    func contains(_ locator: Identifier) throws -> Bool {
        try vaultErrors { try store.get([1] + locator.bytes + [0, 0, 0, 0]) } != nil
    }

    /// The first of many versions of which any part is kept.
    func firstKept(of locators: [Identifier]) throws -> Identifier? {
        let keys = locators.map { [1] + $0.bytes + [0, 0, 0, 0] }
        return try vaultErrors { try store.get(many: keys) }.firstIndex { $0 != nil }
            .map { locators[$0] }
    }

    /// Where the catalogue keeps a pack's record.
    func record(of pack: Identifier) throws -> (file: UInt64, offset: Int) {
        guard let row = try row(of: pack) else { throw damaged("pack \(pack)") }
        return (row.file, row.offset)
    }

    static func key(_ content: PackEntry) -> [UInt8] {
        var key = [1] + content.locator.bytes
        key.append(bigEndian: content.segment)
        return key
    }

    /// The keys of a pack's locations.
    private static func keys(of record: PackRecord) -> [[UInt8]] {
        record.entries.filter { $0.kind == .content }.map { key($0) }
    }

    static func key(pack: Identifier) -> [UInt8] { [2] + pack.bytes }

    func damaged(_ what: String) -> VaultError {
        .damaged(
            place: store.path,
            reason: "the row for \(what) is missing or wrong; delete the folder to rebuild it")
    }
}
