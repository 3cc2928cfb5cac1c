import NIOCore
import NIOPosix

/// An executor for async code that awaits storage backends, so that responses and timeouts are not
/// delayed by computation on the cooperative pool.
package final class StorageThreads: TaskExecutor {
    private static let shared = StorageThreads()
    /// Threads for code that waits for backends and checks what comes: it does not block.
    private static let threads = 4
    private static let pool = BlockingPool.started(threads: threads)

    /// Runs `body`, and the child tasks that it makes, on these threads.
    package static func run<Value, Failure: Error>(
        _ body: () async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        try await withTaskExecutorPreference(shared, operation: body)
    }

    /// Runs a job of a task that prefers this executor.
    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        StorageThreads.pool.submit { [self] _ in
            job.runSynchronously(on: asUnownedTaskExecutor())
        }
    }

    /// Sleeps, returning early if the task is cancelled.
    package static func pause(milliseconds: Int) async {
        let loop = MultiThreadedEventLoopGroup.singleton.any()
        let over = loop.makePromise(of: Void.self)
        let timer = loop.scheduleTask(in: .milliseconds(Int64(milliseconds))) { over.succeed() }
        await withTaskCancellationHandler {
            try? await over.futureResult.get()
        } onCancel: {
            timer.cancel()
            over.succeed()
        }
    }
}
