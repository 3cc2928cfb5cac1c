package import LedgerCore
import NodeSupport
import OfflineWrites
import Replication

/// A service that follows record writes, and cannot wait for their block while the node is offline.
package protocol PendingWriteObserver: Sendable {
    /// Called once pending writes are in the index, and with none after some were discarded. It
    /// never overlaps with `BlockObserver.note`, which sees the writes again.
    func notePending(_ transactions: [UnverifiedTransaction])
}

extension CairnNode {
    /// Takes record writes while the ordering service is out of reach.
    ///
    /// - Throws: `NodeError.conflict` if the member has replicas.
    package func allowOfflineWrites() throws { try outbox.enable() }

    /// Sends the outbox, if it is in use, until it is cancelled.
    func drainOutbox() async {
        guard await outbox.waitUntilActive() else { return }
        let observers = services.all((any PendingWriteObserver).self)
        outbox.observe { for observer in observers { observer.notePending($0) } }
        defer { outbox.observe(nil) }
        var drain = OutboxDrain(outbox) {
            guard self.sealedRecords == nil, self.role?.isPrimary != false else { return nil }
            return self.followStatus.map { $0.leaderHeight - min($0.leaderHeight, $0.height) } ?? 0
        }
        await withTaskExecutorPreference(SerialThread("cairn.outbox")) { await drain.run() }
    }
}
