import HTTPTypes
import Hummingbird
import NIOCore
import Synchronization

/// Carries one connection's requests from its event loop to the task that answers them.
final class RequestQueue: Sendable {
    enum Part {
        case head(HTTPRequest)
        case body(ByteBuffer)
        case end
    }

    private struct State {
        var parts = CircularBuffer<Part>(initialCapacity: 4)
        /// Counts the answered requests, so that a late reader cannot get another request's body.
        var turn = 0
        /// Whether the current request's body has been read to its end.
        var isComplete = true
        var isClosed = false
        var isMalformed = false
        /// Whether the socket is not read until parts are taken.
        var isPaused = false
        var waiters: [UnsafeContinuation<Void, Never>] = []

        mutating func wake() { while let waiter = waiters.popLast() { waiter.resume() } }
    }

    /// Reading pauses at this many parts, of at most 64 KiB each, and resumes at half.
    private static let partsMax = 10
    private static let noBody = RequestBody(asyncSequence: Body(queue: nil, turn: 0))

    private let channel: any Channel
    private let state = Mutex(State())

    init(_ channel: any Channel) { self.channel = channel }

    // MARK: The event loop

    /// Queues a part, which the task sees after `wake` at the latest.
    func add(_ part: Part) { state.withLock { if !$0.isClosed { $0.parts.append(part) } } }

    func wake() { state.withLock { $0.wake() } }

    /// Ends the input after the queued parts.
    func close(isMalformed: Bool = false) {
        state.withLock { state in
            if !state.isClosed {
                state.isClosed = true
                state.isMalformed = isMalformed
            }
            state.wake()
        }
    }

    /// Whether the socket may be read now. If not, this queue asks for the read later.
    func mayRead() -> Bool {
        state.withLock { state in
            state.isPaused = state.parts.count >= Self.partsMax && !state.isClosed
            return !state.isPaused
        }
    }

    // MARK: The task

    /// Whether the input ended with a head that is not valid HTTP, and so still lacks an answer.
    var endsInMalformedHead: Bool { state.withLock { $0.isMalformed && $0.isComplete } }

    /// Skips what is left of the current request, and waits for the next; `nil` if there is none.
    func next() async -> Request? {
        let turn = state.withLock { state in
            state.turn += 1
            state.wake()
            return state.turn
        }
        while true {
            await wait(turn)
            guard let part = take(turn) else { return nil }
            guard case .head(var head) = part else { continue }
            if head.headerFields.contains(.transferEncoding), !head.headerFields.contains(.expect),
                await isEmptyBody(turn)
            {
                head.headerFields[.transferEncoding] = nil
            }
            return Request(head: head, body: body(turn))
        }
    }

    /// Waits for a body's first chunk. Some clients send every request in chunks.
    private func isEmptyBody(_ turn: Int) async -> Bool {
        await wait(turn)
        return state.withLock { if case .end = $0.parts.first { true } else { false } }
    }

    /// A body that has arrived in one piece, or none, needs no stream.
    private func body(_ turn: Int) -> RequestBody {
        let isWhole = state.withLock { state in
            state.parts.prefix(2).contains { if case .end = $0 { true } else { false } }
        }
        guard isWhole else { return RequestBody(asyncSequence: Body(queue: self, turn: turn)) }
        guard case .body(let bytes) = take(turn) else { return Self.noBody }
        _ = take(turn)
        return RequestBody(buffer: bytes)
    }

    private func piece(_ turn: Int) async throws -> ByteBuffer? {
        if state.withLock({ $0.turn == turn && $0.isComplete }) { return nil }
        await withTaskCancellationHandler {
            await wait(turn)
        } onCancel: {
            wake()
        }
        try Task.checkCancellation()
        switch take(turn) {
        case .body(let bytes): return bytes
        case .end: return nil
        case .head, nil: throw BodyInterrupted()
        }
    }

    /// Returns once there is a part, or none can come in this turn.
    private func wait(_ turn: Int) async {
        func isOver(_ state: State) -> Bool {
            !state.parts.isEmpty || state.isClosed || state.turn != turn || Task.isCancelled
        }
        while !state.withLock({ isOver($0) }) {
            await withUnsafeContinuation { waiter in
                state.withLock {
                    if isOver($0) { waiter.resume() } else { $0.waiters.append(waiter) }
                }
            }
        }
    }

    private func take(_ turn: Int) -> Part? {
        let (part, resumes): (Part?, Bool) = state.withLock { state in
            guard state.turn == turn, let part = state.parts.popFirst() else { return (nil, false) }
            state.isComplete = if case .end = part { true } else { false }
            let resumes = state.isPaused && state.parts.count <= Self.partsMax / 2
            if resumes { state.isPaused = false }
            return (part, resumes)
        }
        if resumes { channel.read() }
        return part
    }

    private struct Body: AsyncSequence, AsyncIteratorProtocol, Sendable {
        let queue: RequestQueue?
        let turn: Int

        func makeAsyncIterator() -> Body { self }

        func next() async throws -> ByteBuffer? { try await queue?.piece(turn) }
    }
}
