package import Contracts
package import LedgerCore
import LedgerRuntime
import NodeSupport
package import RecordStore
import Synchronization

/// Erases private records that a feature removed, or whose patient or source was erased.
///
/// It only puts the erasure on the ledger, in the node's name. That is carried out like any other.
package final class PrivateRecordEraser: Sendable {
    private struct State {
        /// Erasures that have no dependent private records left.
        var settled = Set<Digest>()
        /// Goes up when `settled` is emptied.
        var round = 0
        var isRunning = false
        var awaitsOutbox = false
    }

    private let records: Records
    private let queue: RetryQueue<Int>
    private let state = Mutex(State())

    /// Records per erasure, well within the limit of one intent.
    private static let recordsMax = 8_192
    /// Each erasure rewrites the index, so removals in quick succession share one.
    private static let pause = Duration.seconds(2)

    init(_ context: NodeContext) {
        records = context.records
        queue = RetryQueue("erase-removed-records", context.services)
    }

    /// Called when a record was removed.
    func wake() { queue.add(0) }

    /// Called when a record was written whose source is already erased.
    func lookAgain() {
        state.withLock {
            $0.settled = []
            $0.round = $0.round + 1
        }
        wake()
    }

    /// The records that are still here although a source of theirs was erased.
    private func orphans() throws -> [FoundRecord] {
        let (settled, round) = state.withLock { ($0.settled, $0.round) }
        var ids = [Digest]()
        try records.state.entries(prefix: StateKey.erasurePrefix) { key, _ in
            if let id = Digest(key.dropFirst()), !settled.contains(id) { ids.append(id) }
        }
        return try ids.flatMap { id -> [FoundRecord] in
            guard let erasure = try records.state.erasure(id),
                [.approved, .done].contains(erasure.standing)
            else { return [] }
            let found = try records.index.privateRecords(
                following: erasure.records.compactMap { Identifier($0) })
            if found.isEmpty {
                state.withLock { if $0.round == round { _ = $0.settled.insert(id) } }
            }
            return found
        }
    }

    /// The records that are under no legal hold and await no privacy officer's decision.
    package func unguarded(_ found: [FoundRecord]) throws -> [Identifier] {
        guard !found.isEmpty else { return [] }
        let held = try records.state.holds().map(\.1)
            .filter { $0.patients && $0.liftedBy.isEmpty }
            .filter { Identifier($0.member) == records.committer.member }
            .flatMap(\.records).compactMap { Identifier($0) }
            .compactMap { try records.index.subject(of: $0) }
        return try found.filter { $0.data.subject.map(held.contains) != true }.map(\.row.record)
            .filter {
                let kept = try records.state.recordGuard($0)
                return kept.holds.isEmpty && kept.asked.isEmpty
            }
    }

    /// Erases what is due; returns whether anything was.
    private func eraseDue() async throws -> Bool {
        let removed = try records.index.privateRecords(withKeys: [PrivateRecord.removedKey])
        let following = try records.index.privateRecords(following: removed.map(\.row.record))
        let all = try Set(unguarded(removed + following + orphans()))
            .filter { try records.state.erasure(of: $0) == nil }
        // An erasure must not overtake a record's versions in the outbox.
        state.withLock { $0.awaitsOutbox = true }
        let due = all.filter { !records.state.pending.contains(record: $0) }
        state.withLock { $0.awaitsOutbox = due.count < all.count }
        guard !due.isEmpty else { return false }
        guard try NodeRecords.areActive(records.state.overlay) else {
            throw NodeError(
                .unavailable,
                "removed records are erased once version 4 of the records contract runs: "
                    + "cairn network activate")
        }
        var command = WireErasureCommand()
        command.request.records = due.sorted().prefix(Self.recordsMax).map { $0.bytes.field }
        command.request.ground = ErasureGround.retentionEnded.rawValue
        command.request.reason = "no-longer-needed"
        let committed = try await records.committer.engine.act(
            .erasure, Wire.encode(command), nowMs: records.clock())
        if let refusal = committed.refusal { throw LedgerProblem.error(refusal.rawValue) }
        return true
    }
}

extension PrivateRecordEraser: PrimaryWorker {
    package func run(_ environment: WorkerEnvironment) async {
        state.withLock { $0.isRunning = true }
        await queue.run(startingWith: [0]) { _ in
            if try await eraseDue() { try await Task.sleep(for: Self.pause) }
        }
    }
}

extension PrivateRecordEraser: BlockObserver {
    package var stage: BlockStage { .workers }

    package func note(_ blocks: [ExecutedBlock]) {
        // Other contracts erase too, and a hold is lifted by the erasure contract.
        let concernsErasure = blocks.flatMap(\.writes).contains {
            $0.key.starts(with: StateKey.erasurePrefix) || $0.key.starts(with: StateKey.holdPrefix)
        }
        if concernsErasure || state.withLock({ $0.awaitsOutbox }) { wake() }
    }
}

extension PrivateRecordEraser: ErasureParticipant {
    /// An erasure is not attested while dependent records are still to be erased.
    package func confirmErased() throws {
        guard state.withLock({ $0.isRunning }), try NodeRecords.areActive(records.state.overlay),
            try !unguarded(orphans()).isEmpty
        else { return }
        throw ErasurePending("records that depend on it are being erased")
    }
}
