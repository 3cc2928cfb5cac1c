import ChainStore
import Glibc
import LedgerCore
import LedgerRuntime
import NodeSupport
import Synchronization

/// Appends signed, hash-chained records to `DIR/outbox`, which the first one creates.
final class OutboxLog: Sendable {
    private struct State {
        var chain: ChainLog?
        /// What the next record carries over.
        var next: OutboxRecord
        var digest: Digest
        var height: UInt64
        /// The height in the head file.
        var anchored: UInt64 = 0
        var heights: [UInt64: UInt64]
        var segments: [ChainPosition]
    }

    /// Each start reads at least one segment, and only whole ones are removed.
    private static let segmentBytes: UInt64 = 1 << 20

    private let directory: DataDirectory
    private let engine: LedgerEngine
    private let state: Mutex<State>

    init(_ directory: DataDirectory, _ contents: OutboxContents, _ engine: LedgerEngine) {
        self.directory = directory
        self.engine = engine
        var next = contents.newest
        next.entries = []
        next.closed = []
        state = Mutex(
            State(
                next: next, digest: contents.digest, height: contents.height,
                heights: contents.heights, segments: contents.segments))
    }

    /// The running values of the newest record.
    var newest: OutboxRecord { state.withLock { $0.next } }

    /// The number for a new entry.
    func takeNumber() -> UInt64 {
        state.withLock { state in
            state.next.number += 1
            return state.next.number
        }
    }

    /// Notes that entries have left. The next record says so.
    func close(_ entries: [OutboxEntry]) {
        state.withLock { state in
            for entry in entries where state.heights.removeValue(forKey: entry.number) != nil {
                state.next.closed.append(entry.number)
            }
        }
    }

    /// Notes when a command's window ends. The next record says so.
    func noteCommand(endMs: UInt64) {
        state.withLock { $0.next.commandEndMs = max($0.next.commandEndMs, endMs) }
    }

    /// Saves the start or the end of an outage, for the next start.
    func noteOffline(sinceMs: UInt64?) throws {
        guard newest.offlineSinceMs != sinceMs else { return }
        state.withLock { $0.next.offlineSinceMs = sinceMs }
        try save()
    }

    /// Appends a record and makes it durable.
    func save(_ entries: [OutboxEntry] = [], counter: UInt64 = 0) throws {
        try append(entries, counter: counter)
        try sync()
    }

    /// Appends a record with new or changed entries; on a full disk nothing changes.
    func append(_ entries: [OutboxEntry], counter: UInt64 = 0) throws {
        let key = engine.stampKey
        let stored = entries.map(\.stored)
        try state.withLock { state in
            let height = state.height + 1
            var record = state.next
            record.previous = "\(state.digest)"
            record.entries = stored
            record.oldest = state.heights.values.min() ?? height
            record.number = max(record.number, stored.map(\.number).max() ?? 0)
            record.counter = max(record.counter, counter)
            let json = try canonicalJSON(record)
            let payload = try key.publicKey().id.bytes + key.sign(OutboxRecord.message(json)) + json
            let position = try Self.translating {
                let chain = try state.chain ?? openChain()
                state.chain = chain
                return try chain.append(height: height, payload: payload)
            }
            if state.segments.last?.segment != position.segment { state.segments.append(position) }
            for entry in stored { state.heights[entry.number] = height }
            record.entries = []
            record.closed = []
            state.next = record
            state.height = height
            state.digest = .sha256(payload)
        }
    }

    /// Makes all records so far durable.
    func sync() throws {
        let (chain, height, digest, oldest) = state.withLock {
            ($0.chain, $0.height, $0.digest, $0.next.oldest)
        }
        try Self.translating { try chain?.sync() }
        FailureLog.attempt("updating the outbox's head file") {
            try state.withLock { state in
                guard height > state.anchored else { return }
                try anchor(OutboxRecord.head(height, digest))
                state.anchored = height
                try prune(&state.segments, before: oldest)
            }
        }
    }

    private func openChain() throws -> ChainLog {
        try FileSystem.makeDirectory(directory.outbox, mode: 0o700)
        try FileSystem.syncParent(of: directory.outbox)
        return try ChainLog.open(
            directory: directory.outbox, network: engine.network, channel: OutboxRecord.channel,
            segmentBytes: Self.segmentBytes)
    }

    /// Needs no sync: after a power failure the file may lag, but is never ahead of the log.
    private func anchor(_ head: [UInt8]) throws {
        let descriptor = open(directory.outboxHead, O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw FileStream.failure("cannot open", directory.outboxHead) }
        defer { Glibc.close(descriptor) }
        guard pwrite(descriptor, head, head.count, 0) == head.count else {
            throw FileStream.failure("cannot write", directory.outboxHead)
        }
    }

    /// Removes the segments before a record, unless a backup is copying them.
    private func prune(_ segments: inout [ChainPosition], before oldest: UInt64) throws {
        while segments.count > 1, segments[1].segment <= oldest,
            let hold = CollectionHold.forRound(directory)
        {
            defer { hold.release() }
            try FileSystem.remove("\(directory.outbox)/\(segments[0].fileName)")
            segments.removeFirst()
        }
    }

    private static func translating<Value>(_ body: () throws -> Value) throws -> Value {
        do {
            return try body()
        } catch ChainLogError.full {
            throw NodeError(
                .storageFull, "no space left for the outbox; nothing was stored",
                hint: "free space on the node's disk, then try again")
        } catch  where !(error is NodeError) {
            throw NodeError(
                .damaged, "the outbox cannot be written: \(error)",
                hint: "check the node's disk, then restart the node")
        }
    }
}
