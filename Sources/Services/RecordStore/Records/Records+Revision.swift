extension Records {
    /// Grows with every indexed block and, at a node with an outbox, with every pending write. For
    /// caches of what the index says.
    package var revision: UInt64 {
        get throws {
            let indexer = committer.indexer
            return try (index.appliedHeight ?? 0)
                + (indexer.queue == nil ? 0 : indexer.changes.sequence)
        }
    }
}
