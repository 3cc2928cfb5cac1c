import Synchronization

/// A semaphore with a timeout.
package final class Permits: Sendable {
    /// A permit, released on deinitialisation.
    package final class Place: Sendable {
        private let room: Permits

        fileprivate init(_ room: Permits) { self.room = room }

        deinit { room.leave() }
    }

    private struct Waiter: Sendable {
        let ticket: Int
        let continuation: CheckedContinuation<Bool, Never>
    }

    private struct State {
        var free: Int
        var nextTicket = 0
        var waiting: [Waiter] = []
    }

    private let state: Mutex<State>
    private let waitSeconds: Int
    private let busy: any Error

    package init(places: Int, waitSeconds: Int, busy: any Error) {
        self.busy = busy
        state = Mutex(State(free: places))
        self.waitSeconds = waitSeconds
    }

    /// Acquires a permit in FIFO order. Throws `busy` on a timeout.
    package func enter() async throws -> Place {
        let ticket: Int? = state.withLock { state in
            if state.free > 0 {
                state.free -= 1
                return nil
            }
            state.nextTicket += 1
            return state.nextTicket
        }
        guard let ticket else { return Place(self) }
        let admitted = await withTaskGroup(of: Void.self) { group in
            group.addTask {
                try? await Task.sleep(for: .seconds(self.waitSeconds))
                self.giveUp(ticket)
            }
            let admitted = await self.wait(ticket)
            group.cancelAll()
            return admitted
        }
        guard admitted else { throw busy }
        return Place(self)
    }

    private func wait(_ ticket: Int) async -> Bool {
        await withCheckedContinuation { continuation in
            let isFree = state.withLock { state in
                guard state.free > 0 else {
                    state.waiting.append(Waiter(ticket: ticket, continuation: continuation))
                    return false
                }
                state.free -= 1
                return true
            }
            if isFree { continuation.resume(returning: true) }
        }
    }

    private func giveUp(_ ticket: Int) {
        let waiter = state.withLock { state in
            state.waiting.firstIndex { $0.ticket == ticket }.map { state.waiting.remove(at: $0) }
        }
        waiter?.continuation.resume(returning: false)
    }

    /// Passes the permit to the first waiter.
    private func leave() {
        let next: Waiter? = state.withLock { state in
            guard !state.waiting.isEmpty else {
                state.free += 1
                return nil
            }
            return state.waiting.removeFirst()
        }
        next?.continuation.resume(returning: true)
    }
}
