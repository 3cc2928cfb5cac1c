import Synchronization

/// Orders in this process until `handOver`, and follows another service from then on.
package final class HandoverOrdering: OrderingService {
    private let local: LocalOrdering
    private let followed: FollowedOrdering
    private let isHandedOver = Atomic(false)

    package init(from local: LocalOrdering, to followed: FollowedOrdering) {
        self.local = local
        self.followed = followed
    }

    private var current: any OrderingService { decidesElsewhere ? followed : local }

    package var decidesElsewhere: Bool { isHandedOver.load(ordering: .acquiring) }
    package var isConnected: Bool { current.isConnected }
    package var status: OrderingStatus { current.status }

    package func submit(_ bytes: [UInt8], from source: [UInt8]) async throws(OrderingError) {
        do throws(OrderingError) {
            return try local.submit(bytes, from: source)
        } catch {
            guard decidesElsewhere else { throw error }
        }
        try await followed.submit(bytes, from: source)
    }

    package func next() async -> OrderedBatch? { await current.next() }

    package func takeForgotten() -> [[UInt8]] { current.takeForgotten() }

    package func replay(_ batch: OrderedBatch) { local.replay(batch) }

    /// What is still queued here goes to the other service.
    package func handOver(at height: UInt64) {
        followed.begin(at: height)
        isHandedOver.store(true, ordering: .releasing)
        followed.adopt(local.drain())
    }

    package func close() {
        local.close()
        followed.close()
    }
}
