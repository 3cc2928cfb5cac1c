package import LedgerCore
import LedgerRuntime
import NodeSupport
import OfflineWrites
import Ordering
import Replication

/// A service that follows record writes, and cannot wait for their block while the node is offline.
package protocol PendingWriteObserver: Sendable {
    /// Called once pending writes are in the index, and with none after some were discarded. It
    /// never overlaps with `BlockObserver.note`, which sees the writes again.
    func notePending(_ transactions: [UnverifiedTransaction])
}

extension CairnNode {
    /// Takes record writes while the ordering service is out of reach. A node that orders, or has
    /// replicas, begins with that once neither is so any more.
    package func allowOfflineWrites() throws {
        outbox.isWanted = true
        if try needsOutbox() { try outbox.enable() }
    }

    private func needsOutbox() throws -> Bool {
        try (engine.ordering.decidesElsewhere || main.outage?.wait != nil) && !outbox.hasReplicas()
    }

    private func enableOutboxOnceNeeded() async {
        guard outbox.isWanted, !outbox.status.isEnabled else { return }
        await FailureLog.attempt("enabling offline writes") {
            try await engine.reconfigurations.until(needsOutbox)
            try outbox.enable()
        }
    }

    /// Sends the outbox, if it is in use, until it is cancelled.
    func drainOutbox() async {
        // Writes from before the start are sent even if it never takes new ones.
        async let _ = enableOutboxOnceNeeded()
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
