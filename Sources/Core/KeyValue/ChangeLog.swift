import Synchronization

/// A store's changed rows in order, until a continuous backup takes them. Off until `restart`.
package final class ChangeLog: Sendable {
    /// About the keys of 300,000 versions. Beyond it the reader must copy the whole store again.
    private static let bytesMax = 64 << 20

    private let isOn = Atomic(false)
    private let state = Mutex<(rows: [KeyValueRow]?, bytes: Int)>((nil, 0))

    /// A log that is off.
    package init() {}

    /// Discards the rows so far, and records from now on.
    package func restart() {
        state.withLock { $0 = ([], 0) }
        isOn.store(true, ordering: .releasing)
    }

    /// Runs `write`, and records its rows unless it throws.
    package func record(_ rows: () throws -> [KeyValueRow], write: () throws -> Void) rethrows {
        guard isOn.load(ordering: .acquiring) else { return try write() }
        let rows = try rows()
        try state.withLock { state in
            try write()
            state.rows? += rows
            for row in rows { state.bytes += row.key.count + (row.value?.count ?? 0) }
            if state.bytes > Self.bytesMax { state.rows = nil }
        }
    }

    /// The rows since the last call; `nil` if there were too many.
    package func take() -> [KeyValueRow]? {
        state.withLock { state in
            defer { if state.rows != nil { state = ([], 0) } }
            return state.rows
        }
    }
}
