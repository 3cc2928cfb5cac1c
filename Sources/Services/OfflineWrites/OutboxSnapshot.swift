package import LedgerCore
import Ordering
package import RecordStore

/// The pending writes at one height of the index, for a worker that follows blocks but cannot wait
/// for them during an outage.
///
/// The worker handles the blocks up to `height`, and then `transactions`. It stores the `shortID`
/// of each, to skip it in its block, and drops that once a later snapshot lacks it.
package struct OutboxSnapshot: Sendable {
    /// Every write that is not in the snapshot is in a block up to this one, or was made later.
    package let height: UInt64
    fileprivate var queue = OutboxQueue()
    fileprivate var unindexed = Set<Digest>()

    /// A worker's short ids must fit one value of a `FeatureStore`.
    private static let transactionsMax = 100_000

    /// Whether nothing is pending.
    package var isEmpty: Bool { queue.entries.isEmpty }

    /// The readable ones, oldest first.
    package var transactions: [UnverifiedTransaction] {
        queue.ordered.prefix(Self.transactionsMax)
            .filter { !$0.isDiscarded && !unindexed.contains($0.id) }.map(\.transaction)
    }

    /// The short ids of all pending transactions.
    package var shortIDs: Set<String> { Set(queue.entries.keys.map(\.shortID)) }
}

extension Digest {
    /// Enough of a transaction's id to recognise it among those of an outage.
    package var shortID: String { Hex.encode(bytes.prefix(7)) }
}

extension Records {
    /// Empty at a node without an outbox.
    package func outboxSnapshot() async throws -> OutboxSnapshot {
        guard let outbox else { return try snapshot() }
        return try await outbox.exclusively { try snapshot() }
    }

    /// What a worker that starts with the next write has to skip.
    package func pendingShortIDs() throws -> Set<String> {
        Set(try snapshot().transactions.map(\.id.shortID))
    }

    private func snapshot() throws -> OutboxSnapshot {
        var snapshot = OutboxSnapshot(height: try index.appliedHeight ?? 0)
        outbox?.state.withLock {
            snapshot.queue = $0.queue
            snapshot.unindexed = $0.unindexed
        }
        return snapshot
    }
}
