import NodeSupport
import Synchronization

/// A memory budget for bodies. A request for more than is free queues, with a timeout.
///
/// Each owner is limited to half of it, so that a slow sender cannot lock others out.
package final class ByteBudget: Sendable {
    private let state: Mutex<State>
    private let capacity: Int
    private let waitSeconds: Int

    private struct State {
        var free: Int
        var nextTicket = 0
        var waiting: [Waiter] = []
        /// Bytes held, by owner.
        var held: [String: Int] = [:]
    }

    private struct Waiter {
        let ticket: Int
        let bytes: Int
        let owner: String?
        let resume: CheckedContinuation<Bool, Never>
    }

    /// - Parameter waitSeconds: How long somebody waits in line.
    package init(capacity: Int, waitSeconds: Int = GatewayLimits.budgetWaitSeconds) {
        self.capacity = capacity
        self.waitSeconds = waitSeconds
        state = Mutex(State(free: capacity))
    }

    /// Bytes that are taken, for metrics.
    package var taken: Int { state.withLock { capacity - $0.free } }

    /// How many wait for room.
    var waiting: Int { state.withLock { $0.waiting.count } }

    /// Runs `body` while `bytes` of room are held. Small amounts are not counted.
    ///
    /// - Parameter owner: limited to half of the budget; `nil` for no such limit.
    /// - Throws: `NodeError.unavailable` where no room came free in time, or too many wait.
    package func holding<Result>(
        _ bytes: Int, of owner: String? = nil, _ body: () async throws -> Result
    ) async throws -> Result {
        guard bytes > GatewayLimits.uncountedBodyBytes else { return try await body() }
        let bytes = min(bytes, capacity)
        try await acquire(bytes, owner)
        defer { release(bytes, owner) }
        return try await body()
    }

    /// Like `holding`, for a caller that already holds bytes. It never waits, to avoid deadlock.
    ///
    /// - Throws: `NodeError.unavailable` where the room is not free now.
    func holdingMore<Result>(
        _ bytes: Int, of owner: String, _ body: () async throws -> Result
    ) async throws -> Result {
        guard bytes > GatewayLimits.uncountedBodyBytes else { return try await body() }
        try state.withLock { state in
            guard state.free >= bytes, hasShare(bytes, owner, state) else { throw Self.full }
            take(bytes, owner, &state)
        }
        defer { release(bytes, owner) }
        return try await body()
    }

    private static var full: NodeError {
        NodeError(.unavailable, "too many large requests are in progress", hint: "try again soon")
    }

    /// A reservation that is released with its last reference.
    package final class Lease: Sendable {
        private let budget: ByteBudget
        private let bytes: Int

        fileprivate init(_ budget: ByteBudget, _ bytes: Int) {
            self.budget = budget
            self.bytes = bytes
        }

        deinit { budget.release(bytes, nil) }
    }

    /// Takes room for longer than one call lasts, such as until an answer is written.
    ///
    /// - Throws: as `holding`.
    package func lease(_ bytes: Int) async throws -> Lease {
        let bytes = min(bytes, capacity)
        try await acquire(bytes, nil)
        return Lease(self, bytes)
    }

    private func acquire(_ bytes: Int, _ owner: String?) async throws {
        let ticket: Int? = state.withLock { state in
            if state.waiting.isEmpty, state.free >= bytes, hasShare(bytes, owner, state) {
                take(bytes, owner, &state)
                return nil
            }
            state.nextTicket += 1
            return state.nextTicket
        }
        guard let ticket else { return }
        let admitted = await withTaskGroup(of: Void.self) { group in
            group.addTask {
                try? await Task.sleep(for: .seconds(self.waitSeconds))
                self.giveUp(ticket)
            }
            let admitted = await self.wait(ticket, bytes, owner)
            group.cancelAll()
            return admitted
        }
        guard admitted else { throw Self.full }
    }

    private func wait(_ ticket: Int, _ bytes: Int, _ owner: String?) async -> Bool {
        await withCheckedContinuation { continuation in
            let (isInLine, admitted) = state.withLock { state -> (Bool, [Waiter]) in
                let most = GatewayLimits.budgetWaitersMax
                let own = owner == nil ? 0 : state.waiting.count { $0.owner == owner }
                guard state.waiting.count < most, own < most / 2 else { return (false, []) }
                state.waiting.append(
                    Waiter(ticket: ticket, bytes: bytes, owner: owner, resume: continuation))
                return (true, admit(&state))
            }
            if !isInLine { continuation.resume(returning: false) }
            for waiter in admitted { waiter.resume.resume(returning: true) }
        }
    }

    private func giveUp(_ ticket: Int) {
        let (left, admitted) = state.withLock { state -> (Waiter?, [Waiter]) in
            guard let index = state.waiting.firstIndex(where: { $0.ticket == ticket }) else {
                return (nil, [])
            }
            return (state.waiting.remove(at: index), admit(&state))
        }
        left?.resume.resume(returning: false)
        for waiter in admitted { waiter.resume.resume(returning: true) }
    }

    private func release(_ bytes: Int, _ owner: String?) {
        let admitted = state.withLock { state in
            state.free += bytes
            if let owner {
                let left = state.held[owner, default: bytes] - bytes
                state.held[owner] = left > 0 ? left : nil
            }
            return admit(&state)
        }
        for waiter in admitted { waiter.resume.resume(returning: true) }
    }

    /// Whether an owner stays within its half. An owner's first body always does.
    private func hasShare(_ bytes: Int, _ owner: String?, _ state: State) -> Bool {
        guard let held = owner.flatMap({ state.held[$0] }) else { return true }
        return held + bytes <= capacity / 2
    }

    private func take(_ bytes: Int, _ owner: String?, _ state: inout State) {
        state.free -= bytes
        if let owner { state.held[owner, default: 0] += bytes }
    }

    /// Admits waiters in order, so that large bodies do not starve. Only an owner that is at its
    /// limit is overtaken.
    private func admit(_ state: inout State) -> [Waiter] {
        var admitted = [Waiter]()
        // Owners at their limit. Their later requests wait too.
        var full = Set<String>()
        var place = 0
        while place < state.waiting.count {
            let next = state.waiting[place]
            if let owner = next.owner,
                full.contains(owner) || !hasShare(next.bytes, owner, state)
            {
                full.insert(owner)
                place += 1
                continue
            }
            guard state.free >= next.bytes else { break }
            take(next.bytes, next.owner, &state)
            admitted.append(state.waiting.remove(at: place))
        }
        return admitted
    }
}
