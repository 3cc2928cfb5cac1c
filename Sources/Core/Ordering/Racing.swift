/// Work did not end in time.
package struct TimeoutError: Error {}

/// Runs work, and cancels it after a while.
///
/// - Throws: `TimeoutError`, or what the work throws.
package func withTimeout<Result: Sendable>(
    _ limit: Duration, _ work: @escaping @Sendable () async throws -> Result
) async throws -> Result {
    try await withThrowingTaskGroup(of: Result.self) { group in
        defer { group.cancelAll() }
        group.addTask(operation: work)
        group.addTask {
            try await Task.sleep(for: limit)
            throw TimeoutError()
        }
        guard let result = try await group.next() else { throw CancellationError() }
        return result
    }
}

/// Runs jobs side by side until the first one ends, cancels the others, and ends as that one did.
package func race(_ jobs: (@Sendable () async throws -> Void)...) async throws {
    try await withThrowingTaskGroup(of: Void.self) { group in
        defer { group.cancelAll() }
        for job in jobs { group.addTask(operation: job) }
        try await group.next()
    }
}
