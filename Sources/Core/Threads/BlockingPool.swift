import NIOPosix
import Synchronization

/// Runs blocking system calls on threads of the vault's own.
///
/// Not on a Dispatch queue: on Linux it shares threads with the cooperative pool, and a few slow
/// disks would hold up the whole node. The number of packs in flight bounds the jobs.
package enum BlockingPool {
    /// Threads for system calls that block, each some tens of KiB: two packs to six disks each, and
    /// as many to spare for disks that hang.
    package static let threads = 32
    private static let pool = started(threads: threads)

    /// Threads that live as long as the process.
    static func started(threads: Int) -> NIOThreadPool {
        let pool = NIOThreadPool(numberOfThreads: threads)
        pool.start()
        return pool
    }

    /// Runs one job to its end, also where the calling task is cancelled.
    package static func run<Value: Sendable>(
        _ job: @escaping @Sendable () throws -> Value
    ) async throws -> Value {
        try await withCheckedThrowingContinuation { continuation in
            start { continuation.resume(with: Result { try job() }) }
        }
    }

    /// Runs a job for each number below `count`, which is not 0, side by side and to its end.
    package static func map<Value: Sendable>(
        _ count: Int, _ job: @escaping @Sendable (Int) -> Value
    ) async -> [Value] {
        await withCheckedContinuation { continuation in
            start(count, job) { continuation.resume(returning: $0) }
        }
    }

    /// Like `map`, but the thread that finishes last goes on with the results, which saves a hop.
    package static func map<Value: Sendable>(
        _ count: Int, _ job: @escaping @Sendable (Int) -> Value,
        then finish: @escaping @Sendable ([Value]) throws -> Void
    ) async throws {
        try await withCheckedThrowingContinuation { continuation in
            start(count, job) { values in continuation.resume(with: Result { try finish(values) }) }
        }
    }

    private static func start<Value: Sendable>(
        _ count: Int, _ job: @escaping @Sendable (Int) -> Value,
        then finish: @escaping @Sendable ([Value]) -> Void
    ) {
        let results = Mutex<[Int: Value]>([:])
        for index in 0..<count {
            start {
                let value = job(index)
                let all = results.withLock { results -> [Value]? in
                    results[index] = value
                    return results.count < count ? nil : (0..<count).compactMap { results[$0] }
                }
                if let all { finish(all) }
            }
        }
    }

    /// Starts a job without waiting for it.
    package static func start(_ job: @escaping @Sendable () -> Void) { pool.submit { _ in job() } }
}
