import Glibc
import NIOPosix

/// A low-priority thread for background computation.
package final class IdleThread: TaskExecutor {
    private static let shared = IdleThread()
    private static let pool: NIOThreadPool = {
        let pool = BlockingPool.started(threads: 1)
        // On Linux the priority is the calling thread's own. Not the lowest: an erasure may wait.
        pool.submit { _ in _ = setpriority(Int32(PRIO_PROCESS.rawValue), 0, 10) }
        return pool
    }()

    /// Runs `body` on this thread, except for work that it hands to other executors.
    package static func run<Value, Failure: Error>(
        _ body: () async throws(Failure) -> Value
    ) async throws(Failure) -> Value {
        try await withTaskExecutorPreference(shared, operation: body)
    }

    /// Runs a job of a task that prefers this executor.
    package func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        IdleThread.pool.submit { [self] _ in
            job.runSynchronously(on: asUnownedTaskExecutor())
        }
    }
}
