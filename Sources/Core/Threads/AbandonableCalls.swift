import Synchronization

/// Runs blocking calls to one disk so that a cancelled task need not wait for them. A hung disk
/// ties up a bounded number of threads, and never a cancelled caller.
package final class AbandonableCalls: Sendable {
    private struct Calls: Sendable {
        /// Calls that hold a thread.
        var running = 0
        /// Calls waiting for a thread, in order.
        var waiting: [@Sendable () -> Void] = []
        /// Calls still running after their task was cancelled.
        var abandoned = 0
    }

    private let runningMax: Int
    private let abandonedMax: Int
    private let refusal: any Error
    private let calls = Mutex(Calls())

    package init(runningMax: Int, abandonedMax: Int, refusal: any Error) {
        self.runningMax = runningMax
        self.abandonedMax = abandonedMax
        self.refusal = refusal
    }

    /// Runs a call on the blocking pool. Throws `refusal` if too many abandoned calls still run.
    package func run<Value: Sendable>(
        _ call: @escaping @Sendable () throws -> Value
    ) async throws -> Value {
        guard calls.withLock({ $0.abandoned }) < abandonedMax else { throw refusal }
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

    /// Starts a call once fewer than `runningMax` are running.
    private func start(_ call: @escaping @Sendable () -> Void) {
        let isFree = calls.withLock { calls in
            guard calls.running < runningMax else {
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

    /// Delivers a call's result at most once to the waiting task.
    private final class Answer<Value: Sendable>: Sendable {
        private enum State: Sendable {
            case fresh, over
            case waiting(CheckedContinuation<Value, any Error>, hasBegun: Bool)
        }

        private let state = Mutex(State.fresh)

        /// Stores the continuation. Returns `false` if the task was already cancelled.
        func wait(_ continuation: CheckedContinuation<Value, any Error>) -> Bool {
            let isFresh = state.withLock { state in
                guard case .fresh = state else { return false }
                state = .waiting(continuation, hasBegun: false)
                return true
            }
            if !isFresh { continuation.resume(throwing: CancellationError()) }
            return isFresh
        }

        /// Marks the call as started. Returns `false` if its task was cancelled meanwhile.
        func begin() -> Bool {
            state.withLock { state in
                guard case .waiting(let continuation, _) = state else { return false }
                state = .waiting(continuation, hasBegun: true)
                return true
            }
        }

        /// Resumes the waiting task. Returns whether one was waiting and the call had started.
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
