import Synchronization
import Threads

/// Blocking calls to one place that a cancelled task does not wait for: a disk that hangs holds a
/// thread, but nobody who asked, and not the threads of others.
final class AbandonableCalls: Sendable {
    private struct Calls: Sendable {
        /// Those that hold a thread.
        var running = 0
        /// Those that wait for one, the next one first.
        var waiting: [@Sendable () -> Void] = []
        /// Those that have begun, that nobody waits for any more and that have not come back.
        var abandoned = 0
    }

    private let place: String
    private let calls = Mutex(Calls())

    /// `place`: for errors.
    init(place: String) { self.place = place }

    /// Runs one call on a thread of the pool. Throws `away` where too many have not come back.
    func run<Value: Sendable>(
        _ call: @escaping @Sendable () throws -> Value
    ) async throws -> Value {
        guard calls.withLock({ $0.abandoned }) < Limits.abandonedCalls else {
            throw VaultError.away(place: place, reason: "earlier I/O calls are still blocked")
        }
        let answer = Answer<Value>()
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                guard answer.wait(continuation) else { return }
                start { [self] in
                    guard answer.begin() else { return }
                    let result = Result { try call() }
                    if !answer.give(result) { calls.withLock { $0.abandoned -= 1 } }
                }
            }
        } onCancel: {
            if answer.give(.failure(CancellationError())) { calls.withLock { $0.abandoned += 1 } }
        }
    }

    /// Makes a call on a thread of the pool, as soon as few enough hold one.
    private func start(_ call: @escaping @Sendable () -> Void) {
        let isFree = calls.withLock { calls in
            guard calls.running < Limits.callsAtOnce else {
                calls.waiting.append(call)
                return false
            }
            calls.running += 1
            return true
        }
        guard isFree else { return }
        BlockingPool.start { [self] in
            call()
            while let waiting = next() { waiting() }
        }
    }

    /// The call that has waited longest; `nil` where the thread is free for others.
    private func next() -> (@Sendable () -> Void)? {
        calls.withLock { calls in
            guard !calls.waiting.isEmpty else {
                calls.running -= 1
                return nil
            }
            return calls.waiting.removeFirst()
        }
    }

    /// What one call gives, once, to whoever still waits.
    private final class Answer<Value: Sendable>: Sendable {
        private enum State: Sendable {
            case fresh, over
            case waiting(CheckedContinuation<Value, any Error>, hasBegun: Bool)
        }

        private let state = Mutex(State.fresh)

        /// Returns whether the call is to be made: not where its task was cancelled before.
        func wait(_ continuation: CheckedContinuation<Value, any Error>) -> Bool {
            let isFresh = state.withLock { state in
                guard case .fresh = state else { return false }
                state = .waiting(continuation, hasBegun: false)
                return true
            }
            if !isFresh { continuation.resume(throwing: CancellationError()) }
            return isFresh
        }

        /// Returns whether the call is still to be made, now that there is a thread for it.
        func begin() -> Bool {
            state.withLock { state in
                guard case .waiting(let continuation, _) = state else { return false }
                state = .waiting(continuation, hasBegun: true)
                return true
            }
        }

        /// Returns whether somebody was waiting for a call that had begun.
        func give(_ result: Result<Value, any Error>) -> Bool {
            let before = state.withLock { state in
                defer { state = .over }
                return state
            }
            guard case .waiting(let continuation, let hasBegun) = before else { return false }
            continuation.resume(with: result)
            return hasBegun
        }
    }
}
