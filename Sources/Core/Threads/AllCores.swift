import Dispatch
import NIOCore
import NIOPosix
import Synchronization

/// Calculations on all cores, for code that holds a lock and cannot suspend.
package enum AllCores {
    private static let pool = BlockingPool.started(threads: System.coreCount)

    /// Calls `body` with each number below `count`, several at once, and returns what it gave, in
    /// order. It MUST NOT wait for anything. Throws the first error.
    package static func map<Value: Sendable>(
        _ count: Int, _ body: @escaping @Sendable (Int) throws -> Value
    ) throws -> [Value] {
        let work = Work(count: count, body)
        let helpers = max(0, min(count, System.coreCount) - 1)
        let ended = DispatchSemaphore(value: 0)
        for _ in 0..<helpers {
            pool.submit { _ in
                work.run()
                ended.signal()
            }
        }
        work.run()
        for _ in 0..<helpers { ended.wait() }
        return try work.results()
    }

    private final class Work<Value: Sendable>: Sendable {
        private struct State: Sendable {
            var next = 0
            var results: [Result<Value, any Error>?]
        }

        private let state: Mutex<State>
        private let body: @Sendable (Int) throws -> Value

        init(count: Int, _ body: @escaping @Sendable (Int) throws -> Value) {
            state = Mutex(State(results: Array(repeating: nil, count: count)))
            self.body = body
        }

        /// Claims and runs items until none is left.
        func run() {
            while let number = take() {
                let result = Result { try body(number) }
                state.withLock { $0.results[number] = result }
            }
        }

        private func take() -> Int? {
            state.withLock { state in
                guard state.next < state.results.count else { return nil }
                defer { state.next += 1 }
                return state.next
            }
        }

        func results() throws -> [Value] {
            try state.withLock { $0.results }.compactMap { try $0?.get() }
        }
    }
}
