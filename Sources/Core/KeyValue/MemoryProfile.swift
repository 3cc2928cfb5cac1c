import Synchronization

/// How much memory this process's caches, write buffers and request budgets take.
package enum MemoryProfile {
    private static let divisor = Atomic(1)

    /// Makes them a quarter of their size, for a machine with 1 GB. Call it before opening a store.
    package static func useSmall() { divisor.store(4, ordering: .relaxed) }

    /// The size in this profile of what has `bytes` in the standard one.
    package static func scaled(_ bytes: Int) -> Int { bytes / divisor.load(ordering: .relaxed) }
}
