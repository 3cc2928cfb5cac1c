import AccessPolicy
import FeatureKit
import HTTPTypes
package import Hummingbird
package import Identity
import LedgerCore
package import NIOCore
import NIOHTTPTypes
import NodeSupport
import RecordStore
import Synchronization

/// A memory budget for large responses, from before they are built until they are sent.
///
/// Each person gets at most half, so that a client that never reads cannot lock others out.
/// Break-glass requests do not wait for other people's responses.
package final class ResponseMemoryPool: Sendable {
    private let capacity: Int
    fileprivate let waitSeconds: Int
    /// By person.
    private let held = Mutex<[Identifier: Int]>([:])

    /// - Parameter waitSeconds: How long a request waits for room.
    package init(
        capacity: Int = GatewayLimits.answerBudgetBytes,
        waitSeconds: Int = GatewayLimits.budgetWaitSeconds
    ) {
        self.capacity = capacity
        self.waitSeconds = waitSeconds
    }

    /// Bytes that are held.
    var taken: Int { held.withLock { $0.values.reduce(0, +) } }

    /// The most that one person holds.
    fileprivate var share: Int { capacity / 2 }

    /// Reserves more bytes; returns whether they were available.
    fileprivate func take(_ bytes: Int, for person: Identifier, isUrgent: Bool) -> Bool {
        held.withLock { held in
            let own = held[person, default: 0] + bytes
            let all = held.values.reduce(bytes, +)
            guard isUrgent ? own <= capacity : own <= share && all <= capacity else { return false }
            held[person] = own
            return true
        }
    }

    /// Adjusts a person's bytes up or down, ignoring the limits.
    fileprivate func add(_ bytes: Int, for person: Identifier) {
        held.withLock { held in
            let own = held[person, default: 0] + bytes
            held[person] = own > 0 ? own : nil
        }
    }
}

/// One response's reservation in a ``ResponseMemoryPool``.
package final class AnswerLease: Sendable {
    private struct State {
        var held = 0
        /// Until when the request waits for room.
        var end: ContinuousClock.Instant?
    }

    private let budget: ResponseMemoryPool
    private let person: Identifier
    private let isUrgent: @Sendable () -> Bool
    private let state = Mutex(State())

    /// - Parameter isUrgent: whether the person reads in an emergency at this moment.
    init(
        _ budget: ResponseMemoryPool, for person: Identifier,
        isUrgent: @escaping @Sendable () -> Bool
    ) {
        self.budget = budget
        self.person = person
        self.isUrgent = isUrgent
    }

    deinit {
        let held = state.withLock { $0.held }
        if held > 0 { budget.add(-held, for: person) }
    }

    /// Waits until the lease covers `bytes`. Small amounts are not counted.
    ///
    /// - Throws: `NodeError.busy` where no room came free in time.
    package func reserve(_ bytes: Int) async throws {
        guard bytes > ResponseMemoryBudget.smallBytes else { return }
        while !take(bytes) {
            guard mayWait() else {
                throw NodeError(
                    .busy, "too many large responses are in progress",
                    hint: "finish reading your pending responses, then try again")
            }
            try await Task.sleep(for: .milliseconds(GatewayLimits.answerPauseMs))
        }
    }

    private func take(_ bytes: Int) -> Bool {
        let isUrgent = self.isUrgent()
        return state.withLock { state in
            let missing = min(bytes, budget.share) - state.held
            guard missing > 0 else { return true }
            guard budget.take(missing, for: person, isUrgent: isUrgent) else { return false }
            state.held += missing
            return true
        }
    }

    /// A request that already holds memory does not wait for more, to avoid deadlock.
    private func mayWait() -> Bool {
        state.withLock { state in
            let end = state.end ?? ContinuousClock.now + .seconds(budget.waitSeconds)
            state.end = end
            return state.held == 0 && ContinuousClock.now < end
        }
    }

    /// Sets the lease to the actual size, which is not always known in advance.
    fileprivate func keep(_ bytes: Int) {
        let bytes = bytes > ResponseMemoryBudget.smallBytes ? bytes : 0
        state.withLock { state in
            budget.add(bytes - state.held, for: person)
            state.held = bytes
        }
    }
}

extension Handlers {
    /// A lease for the response to a caller.
    package func lease(for caller: Caller) -> AnswerLease {
        AnswerLease(answers, for: caller.tenant(at: node.identity.member)) { [node] in
            node.access.opens(to: caller.person)
        }
    }

    /// Wraps a response so that a large body keeps its lease until it is sent, and a stream ends
    /// when the node stops.
    package func held(_ response: Response, _ call: Call, on channel: any Channel) -> Response {
        var response = response
        guard let size = response.body.contentLength else {
            response.body = transfer(response.body, call)
            return response
        }
        guard let lease = call.accessContext.lease, size > ResponseMemoryBudget.smallBytes else {
            return response
        }
        let body = transfer(response.body, call)
        response.body = ResponseBody(contentLength: body.contentLength) { writer in
            try await body.write(HoldingWriter(writer: writer, lease: lease, channel: channel))
        }
        return response
    }
}

private struct HoldingWriter: ResponseBodyWriter {
    var writer: any ResponseBodyWriter
    let lease: AnswerLease
    let channel: any Channel

    mutating func write(_ buffer: ByteBuffer) async throws {
        lease.keep(buffer.readableBytes)
        try await Response.write(buffer, to: &writer, on: channel)
    }

    func finish(_ trailingHeaders: HTTPFields?) async throws {
        let writer = writer
        try await writer.finish(trailingHeaders)
    }
}

extension Response {
    /// Writes part of a body. A large part is flushed in slices, because the writer alone would
    /// buffer any amount. A client that reads nothing for a minute is disconnected.
    package static func write(
        _ bytes: ByteBuffer, to writer: inout any ResponseBodyWriter, on channel: any Channel
    ) async throws {
        guard bytes.readableBytes > ResponseMemoryBudget.smallBytes else {
            return try await writer.write(bytes)
        }
        var rest = bytes
        while rest.readableBytes > 0,
            let slice = rest.readSlice(length: min(rest.readableBytes, GatewayLimits.sliceBytes))
        {
            let cut = channel.eventLoop.scheduleTask(in: GatewayLimits.idleTimeout) {
                channel.close(promise: nil)
            }
            defer { cut.cancel() }
            try await channel.writeAndFlush(HTTPResponsePart.body(slice)).get()
        }
    }
}
