/// Work that is given up after a while.
package enum Limited {
    /// Runs it; `nil` where time was up first. It MUST end soon after it was cancelled.
    package static func run<Value: Sendable>(
        seconds: Int, _ work: @escaping @Sendable () async -> Value
    ) async -> Value? {
        await withTaskGroup(of: Value?.self) { group in
            group.addTask { await work() }
            group.addTask {
                await StorageThreads.pause(milliseconds: seconds * 1_000)
                return nil
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
    }
}
