package import LedgerCore
import Synchronization

/// Public keys of the ledger, parsed once: parsing a compressed P-256 key costs a third of a
/// verification. Bounded; a key's id is a digest of the key, so an entry never goes stale.
///
/// There are two generations. When the younger one is full it becomes the older one, whose keys go;
/// one that is asked for comes back into the younger. So the keys in use stay, also where there are
/// more people than places.
package final class KeyCache: Sendable {
    /// Keys of one generation: the people of a large hospital.
    package static let capacityUsual = 4_096

    private struct Entry {
        let key: PublicKey
        let parsed: ParsedKey
    }

    private struct Generations {
        var younger: [Digest: Entry] = [:]
        var older: [Digest: Entry] = [:]

        mutating func find(_ id: Digest, capacity: Int) -> Entry? {
            if let found = younger[id] { return found }
            guard let found = older[id] else { return nil }
            add(found, capacity: capacity)
            return found
        }

        mutating func add(_ entry: Entry, capacity: Int) {
            if younger.count >= capacity {
                older = younger
                younger = [:]
            }
            younger[entry.key.id] = entry
        }
    }

    private let capacity: Int
    private let keys = Mutex(Generations())

    /// - Parameter capacity: of one generation; twice as many keys are kept at most.
    package init(capacity: Int = KeyCache.capacityUsual) { self.capacity = capacity }

    /// The key with that id, read by `load` where it is not cached.
    package func key(
        _ id: Digest, load: (Digest) throws -> PublicKey?
    ) throws -> (PublicKey, ParsedKey)? {
        if let found = keys.withLock({ $0.find(id, capacity: capacity) }) {
            return (found.key, found.parsed)
        }
        guard let key = try load(id) else { return nil }
        let entry = Entry(key: key, parsed: try ParsedKey(key))
        keys.withLock { $0.add(entry, capacity: capacity) }
        return (entry.key, entry.parsed)
    }
}
