import Dispatch
public import Synchronization

/// Numbers the waits.
private let tickets = Atomic<UInt64>(0)

/// State behind a lock, and tasks that wait for it to change.
///
/// Conditions run under the lock, also on the thread that makes a change. They MUST be cheap and
/// take no other lock.
@usableFromInline
package final class Watched<State: Sendable>: Sendable {
    package typealias Condition = @Sendable (borrowing State) -> Bool

    fileprivate struct Waiter {
        let continuation: CheckedContinuation<Void, Never>
        /// Keep waiting while this is true.
        let stays: Condition
        let deadline: DispatchTime
    }

    @usableFromInline
    struct Guarded {
        @usableFromInline var state: State
        /// By ticket, so that a cancelled task finds its own.
        fileprivate var waiters: [UInt64: Waiter] = [:]
        /// When the pending timers fire, the earliest last. Waits share them: most end early, and
        /// a timer for each would cost more than the wait.
        var timers: [DispatchTime] = []

        fileprivate mutating func remove(where isDue: (Waiter, borrowing State) -> Bool) -> [Waiter]
        {
            guard !waiters.isEmpty else { return [] }
            var due = [UInt64]()
            for (ticket, waiter) in waiters where isDue(waiter, state) { due.append(ticket) }
            return due.compactMap { waiters.removeValue(forKey: $0) }
        }
    }

    @usableFromInline let guarded: Mutex<Guarded>

    package init(_ state: State) { guarded = Mutex(Guarded(state: state)) }

    /// Accesses the state without waking waiters.
    @inlinable
    package func withLock<Result: Sendable>(_ body: (inout State) -> Result) -> Result {
        guarded.withLock { body(&$0.state) }
    }

    /// Changes the state, and wakes those whose wait that ends.
    package func change<Result: Sendable>(_ body: (inout State) -> Result) -> Result {
        let (result, due) = guarded.withLock { guarded in
            let result = body(&guarded.state)
            return (result, guarded.remove { waiter, state in !waiter.stays(state) })
        }
        for waiter in due { waiter.continuation.resume() }
        return result
    }

    /// Returns at once if the condition is false, otherwise after the next change or on
    /// cancellation. Callers must recheck the condition.
    package func wait(while condition: @Sendable (borrowing State) -> Bool) async {
        await suspend(if: condition, stays: { _ in false }, deadline: .distantFuture)
    }

    /// Waits as long as the condition holds, at most so long.
    package func wait(atMost limit: Duration, while condition: @escaping Condition) async {
        let deadline = DispatchTime.now() + max(0, limit / .seconds(1))
        while !Task.isCancelled, DispatchTime.now() < deadline, withLock({ condition($0) }) {
            await suspend(if: condition, stays: condition, deadline: deadline)
        }
    }

    /// Waits until the condition has held; throws on cancellation.
    package func until(_ condition: @escaping Condition) async throws {
        let stays: Condition = { !condition($0) }
        await suspend(if: stays, stays: stays, deadline: .distantFuture)
        try Task.checkCancellation()
    }

    private func suspend(
        if condition: Condition, stays: @escaping Condition, deadline: DispatchTime
    ) async {
        let ticket = tickets.add(1, ordering: .relaxed).newValue
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                // Check and register under one lock, so that no change is missed.
                let isDue = guarded.withLock { guarded in
                    if Task.isCancelled || !condition(guarded.state) { return true }
                    guarded.waiters[ticket] = Waiter(
                        continuation: continuation, stays: stays, deadline: deadline)
                    setTimer(deadline, among: &guarded.timers)
                    return false
                }
                if isDue { continuation.resume() }
            }
        } onCancel: {
            guarded.withLock { $0.waiters.removeValue(forKey: ticket) }?.continuation.resume()
        }
    }

    /// Makes sure that a timer fires no later than the deadline.
    private func setTimer(_ deadline: DispatchTime, among timers: inout [DispatchTime]) {
        guard deadline < timers.last ?? .distantFuture else { return }
        timers.append(deadline)
        DispatchQueue.global().asyncAfter(deadline: deadline) { [weak self] in
            self?.expire(max(deadline, .now()))
        }
    }

    private func expire(_ now: DispatchTime) {
        let due = guarded.withLock { guarded in
            guarded.timers.removeAll { $0 <= now }
            let due = guarded.remove { waiter, _ in waiter.deadline <= now }
            let next = guarded.waiters.values.map(\.deadline).min()
            setTimer(next ?? .distantFuture, among: &guarded.timers)
            return due
        }
        for waiter in due { waiter.continuation.resume() }
    }
}
