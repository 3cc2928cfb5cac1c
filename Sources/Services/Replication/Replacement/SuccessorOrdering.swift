import Contracts
import LedgerRuntime
import NodeSupport
import Ordering
import Synchronization

/// Local ordering on a node that has replaced the orderer. Its engine began as a follower's, so the
/// batches are cut here and reach it as another node's would.
final class SuccessorOrdering: Sendable {
    private let source: PeerCatchUp
    private let clock: @Sendable () -> UInt64
    private let running = Mutex<LocalOrdering?>(nil)

    private static let heldPause = Duration.milliseconds(100)

    init(_ source: PeerCatchUp, clock: @escaping @Sendable () -> UInt64) {
        self.source = source
        self.clock = clock
    }

    /// Queues a submission.
    func forward(_ bytes: [UInt8]) -> FollowedOrdering.Forwarded {
        guard let local = running.withLock({ $0 }) else { return .unreachable }
        do throws(OrderingError) { try local.submit(bytes) } catch {
            if case .full = error { return .full }
            return .refused(reason: error.description)
        }
        return .taken
    }

    /// Orders until it is cancelled, the engine ends, or etcd takes over.
    func run() async throws {
        let engine = source.engine
        let queue = source.queue
        // After a restore, the other members first return the blocks that this node has lost.
        while engine.held != nil { try await Task.sleep(for: Self.heldPause) }
        try await source.waitUntilApplied(queue.status.nextHeight - 1)
        let tip = engine.head.tip
        let local = LocalOrdering(
            startHeight: tip.height + 1, lastSealedMs: tip.isSealed ? tip.timeMs : 0,
            lastBatchSealed: tip.isSealed, clock: clock, check: { _ in .accept })
        running.withLock { $0 = local }
        defer {
            running.withLock { $0 = nil }
            queue.disconnected()
        }
        // One batch at a time: the next takes all that came meanwhile, and each may vote for etcd.
        while try Consensus.etcd(engine.state.overlay) == nil {
            await queue.caughtUp()
            guard let cut = await local.next() else { return }
            let batch = OrderedBatch(
                height: cut.height, timeMs: cut.timeMs, seal: cut.seal, entries: cut.entries,
                isDecided: true)
            guard await queue.deliver(batch) else { return }
            try await source.waitUntilApplied(batch.height)
        }
    }
}
