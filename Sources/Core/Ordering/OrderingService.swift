/// Puts opaque entries into one order that every node of a channel sees alike.
///
/// Contract:
/// - An entry that `submit` takes is delivered at most once more than it was handed in; the
///   submitter MUST NOT acknowledge before a batch with it is durable.
/// - `next` is for one consumer and delivers batches of consecutive heights.
/// - After `close` nothing is taken in; `next` delivers what is there, and then `nil`.
package protocol OrderingService: Sendable {
    /// Whether ordering happens elsewhere, so that a submission may wait indefinitely.
    var decidesElsewhere: Bool { get }
    /// Whether the orderer is reachable; if not, no submission leaves this node.
    var isConnected: Bool { get }
    /// What an operator sees.
    var status: OrderingStatus { get }
    /// Submits an entry, or throws without keeping it.
    ///
    /// - Parameter source: identifies the submitting node, for fair queueing; empty for this node.
    func submit(_ bytes: [UInt8], from source: [UInt8]) async throws(OrderingError)
    /// The next batch; `nil` after `close()`, or if the task is cancelled.
    func next() async -> OrderedBatch?
    /// The entries dropped without a batch, each reported once, so that callers can release what
    /// they keep for them.
    func takeForgotten() -> [[UInt8]]
    /// Takes nothing in from now on. A second call does nothing.
    func close()
    /// Another service orders from a height on. The consumer calls it between two batches.
    func handOver(at height: UInt64)
    /// Returns once the service may deliver, or is closed. The consumer calls it before `next`.
    func waitWhilePaused() async

    /// Delivers, once, the next batch of those that this node ordered and has lost in a restore.
    func replay(_ batch: OrderedBatch)
}

extension OrderingService {
    package func handOver(at height: UInt64) {}
    package func waitWhilePaused() async {}
    package func replay(_ batch: OrderedBatch) {}
}
