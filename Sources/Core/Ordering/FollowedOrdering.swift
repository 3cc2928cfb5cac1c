/// Ordering by another node, or by etcd: entries are forwarded to it, and the batches that it cut
/// are delivered here as they come.
///
/// Contract:
/// - `submit` passes an entry to `forward`. An entry that certainly was not sent is refused. Any
///   other is kept until a delivered batch includes it, and resent after a reconnect. One whose
///   delivery is uncertain is also resent while connected. The consumer detects duplicates by their
///   content.
/// - `deliver` is for one producer, takes batches of consecutive heights, and waits while
///   `batchesMax` of them are not yet consumed.
package final class FollowedOrdering: OrderingService {
    /// The outcome of forwarding an entry.
    package enum Forwarded: Sendable, Equatable {
        /// The other node has queued it.
        case taken
        /// The other node's queue is full; it kept nothing.
        case full
        /// The other node will not take it, ever.
        case refused(reason: String)
        /// It surely did not leave this node.
        case unreachable
        /// It may have arrived.
        case uncertain
    }

    /// Batches that wait for the consumer.
    package static let batchesMax = 8
    /// The delay before an unconfirmed entry is resent, at the next heartbeat.
    package static let againMs: UInt64 = 1_000

    private let limits: OrderingLimits
    private let keepMs: UInt64
    private let clock: @Sendable () -> UInt64
    private let forward: @Sendable ([UInt8]) async -> Forwarded
    private let state: Watched<State>

    private struct Outstanding {
        let number: UInt64
        let sinceMs: UInt64
        /// When it was sent last, while it is not known to have arrived.
        var uncertainMs: UInt64?
        /// Once the entry is resent, the first attempt's result no longer says whether it arrived.
        var isSentAgain = false
        /// Whether it was sent on this connection before catching up, and so was not lost with the
        /// last one.
        var isEarly = false
    }

    private struct State: Sendable {
        var batches: [OrderedBatch] = []
        var nextHeight: UInt64
        var isConnected = false
        var isCatchingUp = false
        var isClosed = false
        var outstanding: [[UInt8]: Outstanding] = [:]
        var outstandingBytes = 0
        var nextNumber: UInt64 = 0
        /// Entries dropped without a batch and not yet reported by `takeForgotten`.
        var forgotten: [[UInt8]] = []

        /// The unconfirmed entries that are due for resending, least recently tried first.
        func uncertain(before now: UInt64) -> [[UInt8]] {
            outstanding.filter { _, entry in
                entry.uncertainMs.map { now > $0 + FollowedOrdering.againMs } ?? false
            }.sorted { one, other in
                let tried = one.value.uncertainMs ?? 0
                let last = other.value.uncertainMs ?? 0
                return tried == last ? one.value.number < other.value.number : tried < last
            }.map(\.key)
        }

        mutating func forget(_ bytes: [UInt8]) {
            // Avoids hashing every entry of every batch while catching up.
            guard !outstanding.isEmpty else { return }
            if outstanding.removeValue(forKey: bytes) != nil { outstandingBytes -= bytes.count }
        }

        /// Accepts entries again, and marks the outstanding ones as possibly lost, unless they are
        /// `isEarly`.
        mutating func reconnect() {
            isConnected = true
            isCatchingUp = false
            outstanding = outstanding.mapValues { entry in
                var entry = entry
                if !entry.isEarly { entry.uncertainMs = 0 }
                return entry
            }
        }

        /// The entries that may not have arrived, the oldest first.
        var unconfirmed: [[UInt8]] {
            outstanding.filter { $0.value.uncertainMs != nil }
                .sorted { $0.value.number < $1.value.number }.map(\.key)
        }

        mutating func keep(_ bytes: [UInt8], sinceMs: UInt64) {
            if outstanding[bytes] == nil { outstandingBytes += bytes.count }
            outstanding[bytes] = Outstanding(number: nextNumber, sinceMs: sinceMs)
            nextNumber += 1
        }

        /// Drops an entry that no batch is expected to include.
        mutating func giveUp(_ bytes: [UInt8]) {
            forget(bytes)
            forgotten.append(bytes)
        }
    }

    /// - Parameters:
    ///   - startHeight: the height of the first batch that will be delivered.
    ///   - keepMs: how long an entry that was not seen again can still be accepted; after that it
    ///     is dropped.
    ///   - clock: milliseconds since 1970.
    ///   - forward: sends an entry to the node that orders.
    package init(
        startHeight: UInt64, limits: OrderingLimits = OrderingLimits(), keepMs: UInt64,
        clock: @escaping @Sendable () -> UInt64,
        forward: @escaping @Sendable ([UInt8]) async -> Forwarded
    ) {
        self.limits = limits.usable
        self.keepMs = keepMs
        self.clock = clock
        self.forward = forward
        state = Watched(State(nextHeight: startHeight))
    }

    package var decidesElsewhere: Bool { true }

    package var status: OrderingStatus {
        state.withLock {
            OrderingStatus(
                queuedEntries: $0.outstanding.count, queuedBytes: $0.outstandingBytes,
                nextHeight: $0.nextHeight, isClosed: $0.isClosed)
        }
    }

    /// Whether the other node's batches arrive.
    package var isConnected: Bool { state.withLock { $0.isConnected } }

    package func submit(
        _ bytes: [UInt8], from source: [UInt8] = []
    ) async throws(OrderingError) {
        try await send(bytes, mayBeEarly: false)
    }

    /// Takes note that the other node answers, and has more batches to send.
    package func beginCatchingUp() { state.withLock { $0.isCatchingUp = !$0.isConnected } }

    fileprivate var isCatchingUp: Bool { state.withLock { $0.isCatchingUp } }

    fileprivate func submitInOrder(_ bytes: [UInt8]) async throws(OrderingError) {
        for entry in state.withLock({ $0.unconfirmed }) {
            // While connected, `caughtUp` resends them.
            guard !isConnected, isCatchingUp, await resend(entry, nowMs: clock()) == .taken else {
                throw .unreachable
            }
        }
        try await send(bytes, mayBeEarly: true)
    }

    private func send(_ bytes: [UInt8], mayBeEarly: Bool) async throws(OrderingError) {
        if let problem = keep(bytes, mayBeEarly: mayBeEarly) { throw problem }
        let problem: OrderingError
        switch await forward(bytes) {
        case .taken: return
        case .uncertain:
            let now = clock()
            return state.withLock { $0.outstanding[bytes]?.uncertainMs = now }
        case .full: problem = .full(retryAfterMs: BatchQueue.retryAfterMs)
        case .refused(let reason): problem = .refused(reason: reason)
        case .unreachable: problem = .unreachable
        }
        let isKept = state.withLock { state in
            // The entry was resent or included in a batch meanwhile.
            guard state.outstanding[bytes]?.isSentAgain == false else { return true }
            state.forget(bytes)
            return false
        }
        if !isKept { throw problem }
    }

    /// Records an entry before it is sent, or returns why it cannot be sent.
    private func keep(_ bytes: [UInt8], mayBeEarly: Bool) -> OrderingError? {
        let now = clock()
        return state.change { state in
            guard !state.isClosed else { return .closed }
            guard bytes.count <= limits.batchBytesMax else {
                return .tooLong(bytesMax: limits.batchBytesMax)
            }
            guard state.isConnected || mayBeEarly && state.isCatchingUp else { return .unreachable }
            guard state.outstanding.count < limits.queueEntriesMax,
                state.outstandingBytes + bytes.count <= limits.queueBytesMax
            else { return .full(retryAfterMs: BatchQueue.retryAfterMs) }
            state.keep(bytes, sinceMs: now)
            if !state.isConnected { state.outstanding[bytes]?.isEarly = true }
            return nil
        }
    }

    /// Takes a batch from the other node.
    ///
    /// - Returns: `false` where it is not the next one, or after `close`.
    package func deliver(_ batch: OrderedBatch) async -> Bool {
        while true {
            let taken: Bool? = state.change { state in
                guard !state.isClosed, batch.height == state.nextHeight else { return false }
                guard state.batches.count < FollowedOrdering.batchesMax else { return nil }
                state.batches.append(batch)
                state.nextHeight += 1
                for entry in batch.entries { state.forget(entry) }
                return true
            }
            if let taken { return taken }
            guard !Task.isCancelled else { return false }
            await state.wait { $0.batches.count >= FollowedOrdering.batchesMax && !$0.isClosed }
        }
    }

    /// Resends, in order, the entries that the ordering node may have lost. Called at each
    /// heartbeat, once all its batches have arrived.
    ///
    /// No batch is received meanwhile, so after one uncertain send the rest wait for the next
    /// heartbeat.
    package func caughtUp() async {
        let now = clock()
        let entries: [[UInt8]] = state.withLock { state in
            for (bytes, entry) in state.outstanding where now > entry.sinceMs + keepMs {
                state.giveUp(bytes)
            }
            guard !state.isConnected else { return state.uncertain(before: now) }
            state.reconnect()
            return state.unconfirmed
        }
        for entry in entries {
            guard isConnected, await resend(entry, nowMs: now) != .uncertain else { return }
        }
    }

    private func resend(_ entry: [UInt8], nowMs: UInt64) async -> Forwarded {
        let isKept = state.withLock { state in
            state.outstanding[entry]?.isSentAgain = true
            if state.isCatchingUp { state.outstanding[entry]?.isEarly = true }
            return state.outstanding[entry] != nil
        }
        // `submit` may have failed and dropped the entry meanwhile.
        guard isKept else { return .taken }
        let forwarded = await forward(entry)
        state.withLock { state in
            switch forwarded {
            case .refused: state.giveUp(entry)
            case .taken: state.outstanding[entry]?.uncertainMs = nil
            case .full, .unreachable, .uncertain: state.outstanding[entry]?.uncertainMs = nowMs
            }
        }
        return forwarded
    }

    /// Waits until `caughtUp` may have something to do.
    package func waitForOutstanding() async throws {
        try await state.until { !$0.outstanding.isEmpty || !$0.isConnected }
    }

    /// Accepts entries from now on; outstanding ones are resent at the next `caughtUp`.
    package func resume() { state.withLock { $0.reconnect() } }

    /// Takes over from another service, before any batch was delivered here.
    func begin(at height: UInt64) {
        state.withLock {
            // A founder that starts as a follower may have received batches already.
            $0.nextHeight = max($0.nextHeight, height)
            $0.isConnected = true
        }
    }

    /// Keeps entries that another service had taken, to be sent at the next `caughtUp`.
    func adopt(_ entries: [[UInt8]]) {
        let now = clock()
        state.change { state in
            for entry in entries { state.keep(entry, sinceMs: now) }
            state.reconnect()
        }
    }

    package func takeForgotten() -> [[UInt8]] {
        state.withLock { state in
            defer { state.forgotten = [] }
            return state.forgotten
        }
    }

    /// Marks the ordering node as unreachable; nothing is sent until `caughtUp`.
    package func disconnected() {
        state.change { state in
            state.isConnected = false
            state.isCatchingUp = false
            for (bytes, entry) in state.outstanding where entry.isEarly {
                state.outstanding[bytes]?.isEarly = false
            }
        }
    }

    package func next() async -> OrderedBatch? {
        while !Task.isCancelled {
            let (batch, isOver): (OrderedBatch?, Bool) = state.change { state in
                guard !state.batches.isEmpty else { return (nil, state.isClosed) }
                return (state.batches.removeFirst(), false)
            }
            if let batch { return batch }
            if isOver { return nil }
            try? await state.until { !$0.batches.isEmpty || $0.isClosed }
        }
        return nil
    }

    package func close() {
        state.change { $0.isClosed = true }
    }
}

extension OrderingService {
    /// Whether the orderer answers, even if this node has yet to catch up with it.
    package var isReachable: Bool {
        (self as? FollowedOrdering)?.isCatchingUp == true || isConnected
    }

    /// Like `submit`, but also while this node catches up, and never ahead of an entry that may not
    /// have arrived.
    package func submitEarly(_ bytes: [UInt8]) async throws(OrderingError) {
        guard let followed = self as? FollowedOrdering else {
            return try await submit(bytes, from: [])
        }
        try await followed.submitInOrder(bytes)
    }
}
