import NIOCore
import NIOPosix

/// Runs work to its end even if the calling task is cancelled: others wait for it too, or it cleans
/// up.
package func withCancellationShield<Value: Sendable>(
    _ work: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    try await ShieldedTask(work).value
}

/// Work that nothing cancels, running beside the caller. Whoever started it awaits its value.
package struct ShieldedTask<Value: Sendable>: Sendable {
    private let future: EventLoopFuture<Value>

    /// Starts the work.
    package init(_ work: @escaping @Sendable () async throws -> Value) {
        future = MultiThreadedEventLoopGroup.singleton.any().makeFutureWithTask {
            try await StorageThreads.run(work)
        }
    }

    /// Waits for its end.
    package var value: Value { get async throws { try await future.get() } }
}
