import CSQLite
import Dispatch
import Glibc
import SQLite
import Synchronization

/// Read-only connections, which run on the caller's thread. Queries take turns, but a lookup never
/// waits for one: it opens another connection, so there is at most one for each thread.
final class ReaderPool: Sendable {
    private struct State {
        /// The last one has the warmest cache.
        var idle: [DatabaseConnection] = []
        var busy: [(thread: pthread_t, connection: DatabaseConnection)] = []
        var isPaused = false
        var isClosed = false
    }

    private let vfs: PageVFS
    private let state: Mutex<State>
    private let queries = DispatchSemaphore(value: IndexLimits.queriesMax)
    /// Held while the pool is paused.
    private let pause = Mutex(())

    init(_ vfs: PageVFS) throws {
        self.vfs = vfs
        state = Mutex(State(idle: [try vfs.connect(isReadOnly: true)]))
    }

    /// Runs a few quick statements as of one commit. A nested call gets the same connection.
    func look<Result>(_ body: (Database) throws -> Result) throws -> Result {
        if let current { return try body(current.heldDatabase) }
        let connection = try take()
        defer {
            state.withLock { state in
                state.busy.removeAll { $0.connection === connection }
                state.idle.append(connection)
            }
        }
        return try connection.withDatabase { db in
            try db.run("BEGIN")
            // It fails only where an error has ended the transaction already.
            defer { try? db.run("ROLLBACK") }
            return try body(db)
        }
    }

    /// The same for a query, which waits for its turn.
    func read<Result>(_ body: (Database) throws -> Result) throws -> Result {
        if let current { return try body(current.heldDatabase) }
        queries.wait()
        defer { queries.signal() }
        return try look(body)
    }

    /// Waits for the reads that are running, without delaying others.
    func drain() {
        for (_, connection) in state.withLock({ $0.busy }) { connection.withDatabase { _ in } }
    }

    /// Runs `body` while nobody reads.
    func whilePaused(_ body: () throws -> Void) throws {
        try pause.withLock { _ in
            state.withLock { $0.isPaused = true }
            defer { state.withLock { $0.isPaused = false } }
            while state.withLock({ !$0.busy.isEmpty }) {
                drain()
                sched_yield()
            }
            try body()
        }
    }

    /// Later reads throw.
    func close() throws {
        try whilePaused {
            let idle = state.withLock { state in
                state.isClosed = true
                return state.idle
            }
            for connection in idle { try connection.close() }
        }
    }

    private var current: DatabaseConnection? {
        let thread = pthread_self()
        return state.withLock { $0.busy.first { $0.thread == thread }?.connection }
    }

    private func take() throws -> DatabaseConnection {
        while true {
            let (taken, isPaused): (DatabaseConnection?, Bool) = try state.withLock { state in
                guard !state.isClosed else {
                    throw DatabaseError(code: SQLITE_MISUSE, message: "the index is closed")
                }
                guard !state.isPaused, let connection = state.idle.popLast() else {
                    return (nil, state.isPaused)
                }
                state.busy.append((pthread_self(), connection))
                return (connection, false)
            }
            if let taken { return taken }
            if isPaused {
                pause.withLock { _ in }
            } else {
                let connection = try vfs.connect(isReadOnly: true)
                state.withLock { $0.idle.append(connection) }
            }
        }
    }
}
