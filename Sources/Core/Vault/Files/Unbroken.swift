import NIOCore
import NIOPosix

/// Work that goes on where the calling task is cancelled: others wait for it too, or it cleans up.
enum Unbroken {
    /// Runs it to its end.
    static func run<Value: Sendable>(
        _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        try await start(work).value
    }

    /// Has it run while the caller does something else. Whoever started it awaits its value.
    static func start<Value: Sendable>(
        _ work: @escaping @Sendable () async throws -> Value
    ) -> Started<Value> {
        // A task of its own, which nothing cancels.
        let future = MultiThreadedEventLoopGroup.singleton.any().makeFutureWithTask {
            try await StorageThreads.run(work)
        }
        return Started(future: future)
    }

    struct Started<Value: Sendable>: Sendable {
        fileprivate let future: EventLoopFuture<Value>

        var value: Value { get async throws { try await future.get() } }
    }
}
