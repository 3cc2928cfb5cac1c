package import KeyValue
package import LedgerCore
import SwiftProtobuf
import Synchronization

/// Links a vault to those of the member's other nodes, which use the same storage backends. It
/// intercepts the keystore's rows, and is told of every other change once that is durable.
package protocol VaultMirror: WriteInterceptor {
    /// Whether another node writes, and this vault only takes its changes.
    var isReplica: Bool { get }
    /// The keys that wrap the keyrings have changed.
    func note(generation: [UInt8])
    /// Packs were added to the catalogue, by id with their records, or removed.
    func note(packs: [KeyValueRow])
    /// Whether no node that could take over still needs what this one is about to delete.
    func mayDelete() async -> Bool
}

/// Holds the mirror, once one is attached, for a component of the vault.
final class MirrorSlot: Sendable {
    let held = Mutex<(any VaultMirror)?>(nil)

    var mirror: (any VaultMirror)? { held.withLock { $0 } }
    var isReplica: Bool { mirror?.isReplica ?? false }

    func mayDelete() async -> Bool { await mirror?.mayDelete() ?? true }

    func requirePrimary() throws(VaultError) {
        if isReplica { throw .busy("this node is a replica") }
    }
}

extension Vault {
    /// Attaches a mirror for as long as the vault is open. Journals are not used from then on:
    /// replicas would have to scan them for every new version.
    package func attach(_ mirror: any VaultMirror) {
        for slot in [keystore.generationFile.slot, catalogue.slot, fragments.standings.slot] {
            slot.held.withLock { $0 = mirror }
        }
        keystore.store.intercept(by: mirror)
        endJournals()
    }

    /// Ends what the former primary left unfinished, as a start after a crash does. Blocking.
    package func takeOver() throws {
        _ = try keystore.making.withLock { _ in try keystore.wrapping(ofNew: .random()) }
        untidiness.withLock { $0 += 1 }
    }

    /// Pack ids in order, starting after `pack` if given.
    package func packs(after pack: Identifier?, limit: Int) throws -> [Identifier] {
        try catalogue.packs(after: pack, limit: limit)
    }

    /// A pack's record as sent to a mirror; `nil` if it is not in the catalogue. Blocking.
    package func mirrored(pack: Identifier) throws -> [UInt8]? {
        try catalogue.order.withLock { _ in
            try catalogue.keeps(pack) ? catalogue.record(of: pack).row.value : nil
        }
    }

    /// Applies a pack of the primary's catalogue, replacing all packs that hold any of its
    /// versions; `nil` removes it. Deletes cached copies but no fragments. Idempotent and blocking.
    package func mirror(pack id: Identifier, record bytes: [UInt8]?) throws {
        guard let bytes else {
            try catalogue.collect(id)
            return forgetLocally(id)
        }
        guard let record = (try? WirePackRecord(serializedBytes: bytes)).flatMap(PackRecord.init),
            let places = Location.all(pack: id, entries: record.entries), record.pack == id
        else { throw VaultError.refused("the record of pack \(id) cannot be decoded") }
        if try catalogue.keeps(id) {
            guard try catalogue.record(of: id) != record else { return }
            _ = try catalogue.replace(id, with: record)
            return watch.renew(id)
        }
        var runs: [Identifier: [(old: Range<Int>, new: Int)]] = [:]
        for place in places {
            guard let old = try catalogue.location(of: place.content) else { continue }
            runs[old.pack, default: []].append((old.range, place.range.lowerBound))
        }
        let replaced = try runs.keys.sorted().map(catalogue.record)
        for (old, runs) in runs { moves.note(old, PackMoves.Move(pack: id, runs: runs)) }
        if replaced.isEmpty {
            _ = try catalogue.append([record])
        } else {
            _ = try catalogue.merge(replaced.map(\.pack), into: record)
        }
        for old in replaced {
            try catalogue.locations.finish(old)
            forgetLocally(old.pack)
        }
    }

    private func forgetLocally(_ pack: Identifier) {
        watch.renew(pack)
        cache.remove(pack)
    }
}

extension Keystore {
    /// Calls `body` with the generation, while that cannot change.
    package func withGeneration<Value>(_ body: ([UInt8]) -> Value) -> Value {
        making.withLock { _ in
            renewing.withLock { _ in body(generation.withLock { $0 }.half(GenerationFile.halfBytes))
            }
        }
    }

    /// Takes rows of the primary's keystore.
    package func mirror(_ rows: [KeyValueRow], durable: Bool) throws {
        try renewing.withLock { _ in
            try vaultErrors { try store.apply(rows, durable: durable) }
            if rows.contains(where: { $0.key.first == 3 && $0.value == nil }) { opened.removeAll() }
            forgetCached(rows.filter { $0.key.first == 2 }.compactMap { Identifier($0.key[1...]) })
        }
    }

    /// Writes the primary's generation over this one.
    package func mirror(generation bytes: [UInt8]) throws {
        guard bytes.count == GenerationFile.halfBytes, let next = Generation(bytes) else {
            throw VaultError.refused("the keystore's generation cannot be decoded")
        }
        try generationFile.write(next)
        advance(to: next, [])
    }
}

extension PackRecord {
    var row: KeyValueRow { get throws { KeyValueRow(pack.bytes, try wire.serializedBytes()) } }
}
