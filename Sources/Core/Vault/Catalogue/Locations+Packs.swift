import KeyValue
import LedgerCore
import SwiftProtobuf

/// Per-pack rows of the lookup store: weight, last use, and replaced packs awaiting deletion.
extension Locations {
    /// Whether a pack is on cold backends.
    func isCold(_ record: PackRecord) -> Bool {
        record.fragments.first.map { cold.names.contains($0.provider) } ?? false
    }

    /// The location of a version's segment; `nil` if it is not in the catalogue.
    func location(of part: PackEntry) throws -> Location? {
        guard let bytes = try vaultErrors({ try store.get(Self.key(part)) }) else { return nil }
        guard let location = Location(bytes) else { throw damaged("locator \(part.locator)") }
        return location
    }

    /// The row of a pack; `nil` where the catalogue does not keep it.
    func row(of pack: Identifier) throws -> PackRow? {
        guard let bytes = try vaultErrors({ try store.get(Self.key(pack: pack)) }) else {
            return nil
        }
        guard let row = PackRow(bytes) else { throw damaged("pack \(pack)") }
        return row
    }

    /// Visits pack rows in id order, starting after `pack` if given, until `visit` returns false.
    func rows(
        after pack: Identifier? = nil, _ visit: (Identifier, PackRow) throws -> Bool
    ) throws {
        var isSound = true
        try vaultErrors {
            try store.scan(prefix: [2], from: pack.map { Self.key(pack: $0) + [0] }) { key, value in
                guard let pack = Identifier(key.dropFirst()), let row = PackRow(value) else {
                    isSound = false
                    return .stop
                }
                return try visit(pack, row) ? .continue : .stop
            }
        }
        guard isSound else { throw damaged("a pack") }
    }

    /// Overwrites pack rows.
    func put(_ rows: [(pack: Identifier, row: PackRow)]) throws {
        guard !rows.isEmpty else { return }
        var batch = WriteBatch()
        for (pack, row) in rows { batch.put(Self.key(pack: pack), row.encoded) }
        try vaultErrors { try store.write(batch, durable: false) }
    }

    private static func replacedKeys(at provider: String) -> [UInt8] {
        [3] + Array(provider.utf8) + [0]
    }

    static func replacedKey(_ pack: Identifier, at provider: String = "") -> [UInt8] {
        replacedKeys(at: provider) + pack.bytes
    }

    /// Visits replaced packs that may still have fragments, once per pending backend, until `visit`
    /// returns false.
    ///
    /// - Parameter provider: only packs pending on this backend; an empty name selects those whose
    ///   deletion has not been attempted.
    func replaced(
        at provider: String? = nil, _ visit: (PackRecord) throws -> Bool
    ) throws {
        var isSound = true
        try vaultErrors {
            try store.scan(prefix: provider.map(Self.replacedKeys) ?? [3]) { _, value in
                let wire = try? WirePackRecord(serializedBytes: [UInt8](value))
                guard let record = wire.flatMap(PackRecord.init) else {
                    isSound = false
                    return .stop
                }
                return try visit(record) ? .continue : .stop
            }
        }
        guard isSound else { throw damaged("a pack that was replaced") }
    }

    /// Whether a replaced pack still awaits deletion from a backend.
    func isReplaced(_ pack: Identifier, at provider: String) throws -> Bool {
        let keys = ["", provider].map { Self.replacedKey(pack, at: $0) }
        return try vaultErrors { try store.get(many: keys) }.contains { $0 != nil }
    }

    /// Whether at least `count` deletions of replaced packs are pending.
    func hasReplaced(atLeast count: Int) throws -> Bool {
        var found = 0
        try vaultErrors {
            try store.scan(prefix: [3]) { _, _ in
                found += 1
                return found < count ? .continue : .stop
            }
        }
        return found >= count
    }

    /// Queues for deletion the fragments of a pack that is not in the catalogue.
    func leave(_ record: PackRecord) throws {
        var batch = WriteBatch()
        batch.put(Self.replacedKey(record.pack), try record.wire.serializedBytes())
        try vaultErrors { try store.write(batch, durable: false) }
    }

    /// Records that a pack's fragments are deleted, except on the backends in `late`.
    func finish(_ record: PackRecord, waitingFor late: Set<String> = []) throws {
        let names = [""] + Set(record.fragments.map(\.provider)).sorted()
        let keys = names.map { Self.replacedKey(record.pack, at: $0) }
        let rows = try vaultErrors { try store.get(many: keys) }
        // Reuse the stored row: it has the entries, which erasure searches.
        guard let row = rows.lazy.compactMap({ $0 }).first else { return }
        var batch = WriteBatch()
        for (place, key) in keys.enumerated() {
            if late.contains(names[place]) {
                batch.put(key, row)
            } else if rows[place] != nil {
                // Every scan for replaced packs steps over the tombstones, so none is wasted.
                batch.delete(key)
            }
        }
        try vaultErrors { try store.write(batch, durable: false) }
    }

    /// Records that a backend has deleted a pack's fragments.
    func finish(_ pack: Identifier, at provider: String) throws {
        var batch = WriteBatch()
        batch.delete(Self.replacedKey(pack, at: provider))
        try vaultErrors { try store.write(batch, durable: false) }
    }

    /// Drops the pending deletions of all backends except `providers`.
    func forgetReplaced(besides providers: Set<String>) throws {
        var keys: [[UInt8]] = []
        try vaultErrors {
            try store.scan(prefix: [3]) { key, _ in
                let name = String(decoding: key.dropFirst().prefix { $0 != 0 }, as: UTF8.self)
                if !name.isEmpty, !providers.contains(name) { keys.append([UInt8](key)) }
                return .continue
            }
        }
        guard !keys.isEmpty else { return }
        var batch = WriteBatch()
        for key in keys { batch.delete(key) }
        try vaultErrors { try store.write(batch, durable: false) }
    }
}
