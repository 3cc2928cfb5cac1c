import NIOCore
import NIOPosix

/// Threads for async code that waits for providers. The cooperative ones may be busy with
/// calculations for a while; a fragment that has come, and a patience that has ended, do not wait
/// for that.
package final class StorageThreads: TaskExecutor {
    private static let shared = StorageThreads()
    /// Threads for code that waits for providers and checks what comes: it does not block.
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

    /// Pauses, less long where the task is cancelled.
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
