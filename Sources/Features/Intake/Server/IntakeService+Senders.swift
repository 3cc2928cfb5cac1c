package import AccessPolicy
package import NodeSupport

/// For a connector that stores most inputs by itself, and leaves the others to the queue.
extension IntakeService {
    /// Waits until no input with one of the item's `locks` is being stored or replayed.
    package func turn(for item: ImportItem) async -> KeyedMutex.Turn {
        await turns.take(item.locks)
    }

    /// Whether an input with this `ImportItem.key` waits in the queue.
    package func isWaiting(key: String, _ format: ImportFormat, as reader: RecordReader)
        async throws -> Bool
    {
        let id = Filing.key(of: Array(key.utf8), format)
        return try await QueueItem.find(id, reader)?.state == .waiting
    }
}
