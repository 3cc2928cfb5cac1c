import LedgerCore
import Synchronization

/// The rows of the records that were created last. Worklists look up each of them several times,
/// and the postings would read a random block of every large level for that.
///
/// A row is a hint, and MUST be checked: after an erasure or a failed write it is another record's.
final class RecentRecords: Sendable {
    /// When `newer` is full, it replaces `older`.
    private struct State {
        var newer: [Identifier: Int64] = [:]
        var older: [Identifier: Int64] = [:]
    }

    private let count: Int
    private let state = Mutex(State())

    /// - Parameter count: it knows at least so many records, and at most twice as many.
    init(count: Int) { self.count = count }

    func note(_ record: Identifier, row: Int64) {
        state.withLock { state in
            if state.newer.count >= count {
                state.older = state.newer
                state.newer = Dictionary(minimumCapacity: count)
            }
            state.newer[record] = row
        }
    }

    func row(of record: Identifier) -> Int64? {
        state.withLock { state in
            if let row = state.newer[record] { return row }
            return state.older[record]
        }
    }
}
