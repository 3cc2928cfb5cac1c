import Synchronization

/// An async mutex per key. Waiters queue without holding a thread.
package final class KeyedLock<Key: Hashable & Sendable>: Sendable {
    private struct Waiter: Sendable {
        let ticket: Int
        let continuation: CheckedContinuation<Bool, Never>
    }

    private struct State {
        /// The waiters of each locked key.
        var lines: [Key: [Waiter]] = [:]
        var nextTicket = 0
    }

    private let state = Mutex(State())

    package init() {}

    /// Runs `body` with the key locked; `nil` if the task was cancelled while waiting.
    package func withTurn<Value>(
        _ key: Key, _ body: () async throws -> Value
    ) async rethrows -> Value? {
        guard await take(key) else { return nil }
        defer { end(key) }
        return try await body()
    }

    /// Whether any key is locked.
    package var isTaken: Bool { state.withLock { !$0.lines.isEmpty } }

    private func take(_ key: Key) async -> Bool {
        let ticket = state.withLock { state in
            state.nextTicket += 1
            return state.nextTicket
        }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                line(up: Waiter(ticket: ticket, continuation: continuation), for: key)
                // The cancellation handler may have run before the waiter was queued.
                if Task.isCancelled { leave(key, ticket) }
            }
        } onCancel: {
            leave(key, ticket)
        }
    }

    private func line(up waiter: Waiter, for key: Key) {
        let isFree = state.withLock { state in
            guard state.lines[key] != nil else {
                state.lines[key] = []
                return true
            }
            state.lines[key]?.append(waiter)
            return false
        }
        if isFree { waiter.continuation.resume(returning: true) }
    }

    private func leave(_ key: Key, _ ticket: Int) {
        let waiter = state.withLock { state in
            state.lines[key]?.firstIndex { $0.ticket == ticket }
                .flatMap { state.lines[key]?.remove(at: $0) }
        }
        waiter?.continuation.resume(returning: false)
    }

    private func end(_ key: Key) {
        let next = state.withLock { state -> Waiter? in
            guard let line = state.lines[key], !line.isEmpty else {
                state.lines[key] = nil
                return nil
            }
            return state.lines[key]?.removeFirst()
        }
        next?.continuation.resume(returning: true)
    }
}
