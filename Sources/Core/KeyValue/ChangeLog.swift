import Synchronization

/// A store's changed rows in order, until a continuous backup takes them.
///
/// A journal keeps their keys until the backup confirms that it has them, so that it can resume
/// after a restart or an outage. Both are off until the first `restart`.
package final class ChangeLog: Sendable {
    private struct State {
        /// `nil` while nobody takes them, or if there were too many.
        var rows: [KeyValueRow]?
        var bytes = 0
        var journal: ChangeJournal?
        /// The journal's size at the last `take`.
        var taken = 0

        mutating func changeJournal(_ change: (inout ChangeJournal) -> Bool) {
            guard var changed = journal.take() else { return }
            if change(&changed) { journal = changed } else { changed.discard() }
        }
    }

    /// About the keys of 300,000 versions. Beyond it the reader must `resume`.
    private static let bytesMax = 64 << 20

    private let path: String?
    private let sequence: @Sendable () -> UInt64
    private let isOn: Atomic<Bool>
    private let state: Mutex<State>

    /// - Parameters:
    ///   - path: of the journal; `nil` for a read-only store.
    ///   - sequence: counts the rows ever written to the store, if it can. That reveals the writes
    ///     of a release without a journal.
    package init(journal path: String?, sequence: @escaping @Sendable () -> UInt64 = { 0 }) {
        self.path = path
        self.sequence = sequence
        let journal = path.flatMap { ChangeJournal(opening: $0, sequence: sequence()) }
        isOn = Atomic(journal != nil)
        state = Mutex(State(journal: journal))
    }

    /// Discards all changes so far, and records from now on.
    package func restart() {
        state.withLock { state in
            state.journal?.discard()
            state = State(
                rows: [],
                journal: path.flatMap { ChangeJournal(creating: $0, sequence: sequence()) })
            isOn.store(true, ordering: .releasing)
        }
    }

    /// Records rows from now on, and gives the keys that changed after the last `confirm`.
    ///
    /// - Returns: `nil` if they are not known.
    package func resume() -> (checkpoint: [UInt8], keys: [[UInt8]])? {
        state.withLock { state in
            guard let contents = state.journal?.contents else { return nil }
            state = State(rows: [], journal: state.journal)
            return (contents.checkpoint, Array(contents.keys))
        }
    }

    /// Runs `write`, and records its rows unless it throws.
    package func record(_ rows: () throws -> [KeyValueRow], write: () throws -> Void) rethrows {
        guard isOn.load(ordering: .acquiring) else { return try write() }
        let rows = try rows()
        try state.withLock { state in
            state.changeJournal { journal in
                let before = sequence()
                return journal.append(rows.map(\.key), (before, before + UInt64(rows.count)))
            }
            try write()
            state.rows? += rows
            for row in rows { state.bytes += row.key.count + (row.value?.count ?? 0) }
            if state.bytes > Self.bytesMax { state.rows = nil }
        }
    }

    /// The rows since the last call; `nil` if there were too many.
    package func take() -> [KeyValueRow]? {
        state.withLock { state in
            guard let rows = state.rows else { return nil }
            state = State(rows: [], journal: state.journal, taken: state.journal?.size ?? 0)
            return rows
        }
    }

    /// Notes that the backup has everything up to the last `take`.
    ///
    /// - Parameter checkpoint: 16 bytes that say where.
    package func confirm(_ checkpoint: [UInt8]) {
        precondition(checkpoint.count == ChangeJournal.checkpointBytes)
        state.withLock { state in
            state.changeJournal { [taken = state.taken] in
                $0.drop(upTo: taken, checkpoint: checkpoint)
            }
        }
    }

    /// Called after the store's last write.
    package func close() { state.withLock { $0.journal.take()?.close() } }
}
