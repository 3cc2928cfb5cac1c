import LedgerCore
import NodeSupport
import RecordStore
import Synchronization

/// Group commit for the outbox's log: writes that arrive during one sync share the next record,
/// its signature and its sync.
final class OutboxBatcher: Sendable {
    private final class Batch: Sendable {
        let content = Mutex<(entries: [OutboxEntry], bytes: Int)>(([], 0))
        let outcome = Mutex<Result<Void, any Error>?>(nil)
    }

    private let log: OutboxLog
    private let open = Mutex(Batch())
    private let turns = KeyedMutex()
    private let thread = SerialThread("cairn.outbox-log")

    /// A batch takes no further write beyond this, so that a record stays within its limit.
    private static let bytesMax = 1 << 20

    init(_ log: OutboxLog) { self.log = log }

    /// Returns once the entries are durable.
    func save(_ entries: [OutboxEntry]) async throws {
        let bytes = entries.reduce(0) { $0 + $1.transaction.bytes.count }
        let batch = open.withLock { open in
            if open.content.withLock({ $0.bytes }) + bytes > Self.bytesMax { open = Batch() }
            open.content.withLock {
                $0.entries += entries
                $0.bytes += bytes
            }
            return open
        }
        let turn = await turns.take([""])
        defer { turn.end() }
        if let outcome = batch.outcome.withLock({ $0 }) { return try outcome.get() }
        open.withLock { if $0 === batch { $0 = Batch() } }
        let outcome = await withTaskExecutorPreference(thread) {
            Result { try log.save(batch.content.withLock { $0.entries }) }
        }
        batch.outcome.withLock { $0 = outcome }
        try outcome.get()
    }
}
