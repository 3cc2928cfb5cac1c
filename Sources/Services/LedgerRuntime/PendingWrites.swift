import ChainStore
package import Contracts
package import LedgerCore
import Synchronization

/// Record writes that wait in this node's outbox, and the state entries that they will write.
///
/// `LedgerState.record` and `claim` see them. Block execution and state proofs never do.
package final class PendingWrites: Sendable {
    /// The pending writes on which one response depends.
    package final class Tracker: Sendable {
        private let noted = Mutex(Set<Digest>())

        package init() {}

        /// Adds one.
        package func note(_ id: Digest) { noted.withLock { _ = $0.insert(id) } }

        /// Their transaction ids.
        package var transactions: Set<Digest> { noted.withLock { $0 } }
    }

    private struct State {
        var transactions: [Digest: UnverifiedTransaction] = [:]
        /// Oldest first; a `nil` value removes the entry.
        var values: [StateKey: [(transaction: Digest, value: [UInt8]?)]] = [:]
    }

    /// The height of a pending version in the index: after every block.
    package static let height = UInt64(Int64.max)
    /// Set during a request at a node that has an outbox.
    @TaskLocal package static var tracker: Tracker?

    private let state = Mutex(State())
    /// Spares nodes without an outbox the lock.
    private let isUsed = Atomic(false)

    /// Adds a transaction after all others, with the entries that it writes.
    package func add(_ transaction: UnverifiedTransaction, _ values: [StateKey: [UInt8]?]) {
        isUsed.store(true, ordering: .releasing)
        state.withLock { state in
            state.transactions[transaction.id] = transaction
            for (key, value) in values {
                state.values[key, default: []].append((transaction.id, value))
            }
        }
    }

    /// Removes a transaction that was applied or discarded.
    package func remove(_ id: Digest, keys: [StateKey]) {
        state.withLock { state in
            state.transactions[id] = nil
            for key in keys {
                state.values[key]?.removeAll { $0.transaction == id }
                if state.values[key]?.isEmpty == true { state.values[key] = nil }
            }
        }
    }

    /// A pending transaction by its id.
    package func transaction(_ id: Digest) -> UnverifiedTransaction? {
        isUsed.load(ordering: .acquiring) ? state.withLock { $0.transactions[id] } : nil
    }

    /// Whether a pending transaction writes a state entry.
    package func contains(_ key: StateKey) -> Bool { newest(key) != nil }

    /// Whether a record has a pending version.
    package func contains(record: Identifier) -> Bool { contains(.record(record)) }

    /// Tells the request's tracker that its response depends on a transaction, if that is pending.
    package func track(_ id: Digest) {
        guard transaction(id) != nil else { return }
        PendingWrites.tracker?.note(id)
    }

    /// The same for a record's newest version.
    package func track(record: Identifier) {
        if let newest = newest(.record(record)) { track(newest.transaction) }
    }

    fileprivate func newest(_ key: StateKey) -> (transaction: Digest, value: [UInt8]?)? {
        isUsed.load(ordering: .acquiring) ? state.withLock { $0.values[key]?.last } : nil
    }
}

extension LedgerState {
    /// The writes that wait in this node's outbox.
    package var pending: PendingWrites { provisional.writes }

    /// Whether all versions of a record wait in the outbox, so that no command can name it.
    package func isOnlyPending(_ record: Identifier) throws -> Bool {
        try pending.contains(record: record)
            && store.value(for: StateKey.record(record).bytes) == nil
    }

    /// The applied entries, with the local revocations and the pending values of some keys.
    package func overlay(withPending keys: [StateKey]) throws -> StateOverlay {
        var values = try revokedEntries()
        for key in keys { values[key.bytes] = .some(try pendingOrApplied(key)) }
        return StateOverlay(
            contracts: registry, base: { [values] in try values[$0] ?? store.value(for: $0) },
            members: { try members() }
        ).decoding(with: DecodedEntries.shared)
    }

    /// The entry of a record or a reservation. An erasure or a newer version on the ledger
    /// overrides what is pending.
    func pendingOrApplied(_ key: StateKey) throws -> [UInt8]? {
        // In this order: a write stops being pending only after it was applied.
        let newest = pending.newest(key)
        let applied = try store.value(for: key.bytes)
        guard let newest else { return applied }
        guard let applied, let value = newest.value,
            Identifier(key.bytes.dropFirst()).map(StateKey.record) == key
        else { return newest.value }
        let known = try Wire.entry(WireRecordState.self, from: applied)
        let version = try Wire.entry(WireRecordState.self, from: value).version
        return known.erasure.isEmpty && known.version < version ? value : applied
    }
}

extension LedgerReader {
    /// A transaction that is accepted or pending.
    package func written(_ id: Digest) throws -> UnverifiedTransaction? {
        try state.pending.transaction(id) ?? accepted(id)?.transaction
    }
}
