import LedgerCore
import Synchronization

/// An async mutex per pack. Waiters queue without holding a thread.
final class PackTurns: Sendable {
    private struct Waiter: Sendable {
        let ticket: Int
        let continuation: CheckedContinuation<Bool, Never>
    }

    private struct State {
        /// The waiters of each locked pack.
        var lines: [Identifier: [Waiter]] = [:]
        var nextTicket = 0
    }

    private let state = Mutex(State())

    /// Runs `body` with the pack locked; `nil` if the task was cancelled while waiting.
    func withTurn<Value>(
        _ pack: Identifier, _ body: () async throws -> Value
    ) async rethrows -> Value? {
        guard await take(pack) else { return nil }
        defer { end(pack) }
        return try await body()
    }

    /// Whether any pack is locked.
    var isTaken: Bool { state.withLock { !$0.lines.isEmpty } }

    private func take(_ pack: Identifier) async -> Bool {
        let ticket = state.withLock { state in
            state.nextTicket += 1
            return state.nextTicket
        }
        return await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                line(up: Waiter(ticket: ticket, continuation: continuation), for: pack)
                // The cancellation handler may have run before the waiter was queued.
                if Task.isCancelled { leave(pack, ticket) }
            }
        } onCancel: {
            leave(pack, ticket)
        }
    }

    private func line(up waiter: Waiter, for pack: Identifier) {
        let isFree = state.withLock { state in
            guard state.lines[pack] != nil else {
                state.lines[pack] = []
                return true
            }
            state.lines[pack]?.append(waiter)
            return false
        }
        if isFree { waiter.continuation.resume(returning: true) }
    }

    private func leave(_ pack: Identifier, _ ticket: Int) {
        let waiter = state.withLock { state in
            state.lines[pack]?.firstIndex { $0.ticket == ticket }
                .flatMap { state.lines[pack]?.remove(at: $0) }
        }
        waiter?.continuation.resume(returning: false)
    }

    private func end(_ pack: Identifier) {
        let next = state.withLock { state -> Waiter? in
            guard let line = state.lines[pack], !line.isEmpty else {
                state.lines[pack] = nil
                return nil
            }
            return state.lines[pack]?.removeFirst()
        }
        next?.continuation.resume(returning: true)
    }
}
