/// Runs work with a timeout.
package enum Limited {
    /// Runs `work`; `nil` on a timeout. `work` MUST end soon after cancellation.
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
