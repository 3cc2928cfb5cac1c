import Contracts
import LedgerCore

/// The pending entries, and which of them may not be sent.
struct OutboxQueue: Sendable {
    private(set) var entries: [Digest: OutboxEntry] = [:]
    /// The held entries, and later ones that use a record or reservation of those.
    private(set) var blocked = Set<Digest>()
    private var blockedKeys = Set<StateKey>()

    /// How many entries wait only for the network.
    var waitingCount: Int { entries.count - blocked.count }

    /// All entries, oldest first.
    var ordered: [OutboxEntry] { entries.values.sorted { $0.number < $1.number } }

    /// Those that wait only for the network, oldest first.
    var waiting: [OutboxEntry] { ordered.filter { !blocked.contains($0.id) } }

    /// Adds an entry after all that share a key with it.
    mutating func add(_ entry: OutboxEntry) {
        entries[entry.id] = entry
        classify(entry)
    }

    /// Replaces entries whose holds have changed.
    mutating func update(_ changed: [OutboxEntry]) {
        for entry in changed where entries[entry.id] != nil { entries[entry.id] = entry }
        blocked = []
        blockedKeys = []
        for entry in ordered { classify(entry) }
    }

    mutating func setPatients(_ patients: [Identifier: Identifier], of id: Digest) {
        entries[id]?.patients = patients
    }

    mutating func remove(_ ids: [Digest]) {
        for id in ids { entries[id] = nil }
        if !blocked.isDisjoint(with: ids) { update([]) }
    }

    /// The other entries that build on some, directly or not, oldest first.
    func dependents(of ids: Set<Digest>) -> [Digest] {
        var keys = Set<StateKey>()
        var found = [Digest]()
        for entry in ordered where ids.contains(entry.id) || !keys.isDisjoint(with: entry.keys) {
            keys.formUnion(entry.writtenKeys)
            if !ids.contains(entry.id) { found.append(entry.id) }
        }
        return found
    }

    private mutating func classify(_ entry: OutboxEntry) {
        guard entry.hold != nil || entry.isDiscarded || !blockedKeys.isDisjoint(with: entry.keys)
        else { return }
        blocked.insert(entry.id)
        blockedKeys.formUnion(entry.writtenKeys)
    }
}
