import NodeSupport
package import RecordStore
import SearchIndex

/// Tells a worker whether it had finished all its work when the node stopped, so that it need not
/// search recent records for what is left. After a crash, a restore or an upgrade it never has.
package struct IdleStop: Sendable {
    private let index: RecordIndex
    private let key: String
    /// The newest block at that stop.
    private let height: Int64?

    /// Takes the last stop's note out of the index; call it in `NodeFeature.open`.
    ///
    /// - Parameter name: the worker's, in ASCII. It is stored.
    package init(_ name: String, _ index: RecordIndex) {
        let key = "idle-\(name)"
        self.index = index
        self.key = key
        height = FailureLog.attempt("reading how a worker stopped") { () throws -> Int64? in
            guard let noted = try index.ask({ try $0.notes(key) })[""] else { return nil }
            try index.ask { try $0.removeNote(key, upTo: noted) }
            return noted
        }
    }

    /// Whether the worker was idle at the stop, and no block has been indexed since.
    package var isCurrent: Bool {
        get throws {
            guard let height else { return false }
            return try index.appliedHeight == UInt64(clamping: height)
        }
    }

    /// Notes that the worker has nothing left to do; call it in `ClosableService.close`.
    package func note() {
        FailureLog.attempt("noting how a worker stopped") { () throws -> Void? in
            guard let applied = try index.appliedHeight else { return nil }
            return try index.ask { try $0.note(key, Int64(clamping: applied)) }
        }
    }
}
