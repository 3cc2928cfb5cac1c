import Synchronization

/// Orders in this process until `handOver`, and follows another service from then on.
package final class HandoverOrdering: OrderingService {
    private let local: LocalOrdering
    private let followed: FollowedOrdering
    private let isHandedOver = Atomic(false)
    private let pause = Watched((isOn: false, isClosed: false))

    package init(from local: LocalOrdering, to followed: FollowedOrdering) {
        self.local = local
        self.followed = followed
    }

    private var current: any OrderingService { decidesElsewhere ? followed : local }

    package var decidesElsewhere: Bool { isHandedOver.load(ordering: .acquiring) }
    package var isConnected: Bool { !isPaused && current.isConnected }
    package var status: OrderingStatus { current.status }

    /// While it is set, the service counts as unreachable and cuts no batch, not even an empty one.
    /// Set it before the consumer starts.
    package var isPaused: Bool {
        get { pause.withLock { $0.isOn } }
        set { pause.change { $0.isOn = newValue } }
    }

    package func waitWhilePaused() async { await pause.wait { $0.isOn && !$0.isClosed } }

    package func submit(_ bytes: [UInt8], from source: [UInt8]) async throws(OrderingError) {
        guard !isPaused else { throw .unreachable }
        do throws(OrderingError) {
            return try local.submit(bytes, from: source)
        } catch {
            guard decidesElsewhere else { throw error }
        }
        try await followed.submit(bytes, from: source)
    }

    package func next() async -> OrderedBatch? { isPaused ? nil : await current.next() }

    package func takeForgotten() -> [[UInt8]] { current.takeForgotten() }

    package func replay(_ batch: OrderedBatch) { local.replay(batch) }

    /// What is still queued here goes to the other service.
    package func handOver(at height: UInt64) {
        followed.begin(at: height)
        isHandedOver.store(true, ordering: .releasing)
        followed.adopt(local.drain())
    }

    package func close() {
        pause.change { $0.isClosed = true }
        local.close()
        followed.close()
    }
}
