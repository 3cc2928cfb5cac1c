import Ordering
import Synchronization
import Testing

@Suite(.timeLimit(.minutes(5))) struct HandoverOrderingTests {
    @Test func whatIsStillQueuedGoesToTheOtherServiceInOrder() async throws {
        let sent = Mutex<[[UInt8]]>([])
        let followed = FollowedOrdering(startHeight: 1, keepMs: 6_000, clock: { 5_000 }) { bytes in
            sent.withLock { $0.append(bytes) }
            return .taken
        }
        let local = LocalOrdering(startHeight: 1, lastSealedMs: 0, clock: { 5_000 }) { _ in .accept
        }
        let ordering = HandoverOrdering(from: local, to: followed)
        try await ordering.submit([1], from: [])
        #expect(await ordering.next()?.entries == [[1]])
        try await ordering.submit([2], from: [])
        try await ordering.submit([3], from: [])
        #expect(!ordering.decidesElsewhere)

        ordering.handOver(at: 2)
        await followed.caughtUp()
        try await ordering.submit([4], from: [])
        #expect(ordering.decidesElsewhere)
        #expect(sent.withLock { $0 } == [[2], [3], [4]])

        let batch = OrderedBatch(
            height: 2, timeMs: 1, seal: .now, entries: [[2], [3], [4]], isDecided: true)
        #expect(await followed.deliver(batch))
        #expect(await ordering.next() == batch)
        #expect(ordering.status.queuedEntries == 0)
    }
}
