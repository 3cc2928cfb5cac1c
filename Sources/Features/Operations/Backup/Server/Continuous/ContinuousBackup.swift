package import CairnKit

/// `cairn serve --backup-to`: keeps a snapshot at the target, and a log of all changes since.
///
/// The target is restorable at every moment: nothing is deleted before a newer snapshot is whole.
package final class ContinuousBackup: BackgroundWorker {
    private struct State {
        /// Requests for a round, and how many of them a finished one has covered.
        var wanted = 0
        var shipped = 0
        /// The same counters for snapshots. One counts as done once all that it replaces is
        /// deleted.
        var snapshotsWanted = 1
        var snapshotsDone = 0
        /// The number of the log's next object.
        var position: UInt64 = 0
        var snapshot: (job: BackupSnapshot, ticket: Int)?
        /// The newest complete snapshot of the running series.
        var base: (end: BackupObject, weight: Int)?
        /// When the last restorable round started; before the first one, when the node started.
        var currentAt = ContinuousClock.now
        var problem: String?
        /// The keystore's generation at the last erasure.
        var erased = Digest.zero
        var isStopping = false
    }

    /// Between rounds that nobody waits for.
    private static let pause = Duration.seconds(1)
    /// How long a write waits for the target, and the lag from which the backup counts as failing.
    package static let patience = Duration.seconds(15)
    /// For an erasure to reach the target, for the last round, and between checks of the target.
    private static let shortWait = Duration.seconds(5)
    /// A log that is lighter than this is replaced only daily.
    private static let logWeightMin = 64 << 20

    /// The operator's settings.
    package let plan: BackupPlan
    /// Unowned, because the node owns this service.
    private unowned let node: CairnNode
    private let key: OfflinePublicKey
    private let retries: RetryQueue<String>
    private let startHeight: UInt64
    private let state = Watched(State())

    private init(_ node: CairnNode, _ plan: BackupPlan) throws {
        self.node = node
        self.plan = plan
        startHeight = node.engine.heads.height
        key = try plan.publicKey(in: node.configuration.directory)
        retries = RetryQueue("backup", node.services)
    }

    /// Makes a node back itself up once it runs.
    package static func enable(at node: CairnNode, _ plan: BackupPlan) throws {
        let backup = try ContinuousBackup(node, plan)
        node.services.add(
            backup, as: (any BackgroundWorker).self, (any ErasureParticipant).self,
            (any HealthSource).self)
        if plan.waits { node.ledgers.changeGuards { $0.barrier = backup } }
    }

    /// How much a restore would lose, and why the backup is not current if it is not.
    package var status: (lag: Duration, problem: String?) {
        state.withLock { state in
            let lag = .now - state.currentAt
            let delay =
                state.base == nil
                ? "its first snapshot since the start is under way"
                : lag > Self.patience ? "the target is slow or does not answer" : nil
            return (lag, state.problem ?? delay)
        }
    }

    package func run(_ environment: WorkerEnvironment) async {
        await withTaskCancellationHandler {
            await FailureLog.attempt("backing up") {
                try await withCancellationShield { [self] in
                    try await race(
                        { await self.runSeries() },
                        {
                            try await self.state.until { $0.isStopping }
                            try await Task.sleep(for: Self.shortWait)
                        })
                }
            }
        } onCancel: {
            state.change { $0.isStopping = true }
        }
    }

    private func runSeries() async {
        let threads = (log: SerialThread("cairn.backup"), snapshot: SerialThread("cairn.snapshot"))
        var series: UInt64?
        await retries.retry("log") {
            do {
                let first = try await firstObject(after: series)
                series = first.series
                let uploader = try await BackupUploader(plan.location, node.identity)
                try await uploader.deleteUnused { _ in true }
                try await race(
                    {
                        try await withTaskExecutorPreference(threads.log) {
                            try await self.shipLog(EntryWriter(uploader, first: first))
                        }
                    },
                    {
                        try await withTaskExecutorPreference(threads.snapshot) {
                            try await self.shipSnapshots()
                        }
                    })
            } catch {
                state.change { state in
                    state.problem = error.loggedReason
                    state.base = nil
                    state.snapshot = nil
                    state.snapshotsWanted += 1
                }
                throw error
            }
        }
    }

    /// Refuses a target whose backup this node must not replace.
    private func firstObject(after own: UInt64?) async throws -> BackupObject {
        try node.configuration.directory.requireGenesis()
        let listing = try await plan.location.listing()
        let id = Array(node.identity.node.bytes.prefix(BackupObject.nodeBytes))
        let newest = listing.all.last?.series ?? 0
        guard listing.all.allSatisfy({ $0.node == id }) else {
            throw NodeError(.conflict, "the target holds the backup of another node")
        }
        guard own.map({ newest <= $0 }) ?? (listing.newest(.commit)?.detail ?? 0 <= startHeight)
        else {
            throw NodeError(
                .conflict,
                "the target holds a newer backup than this data directory: restore that "
                    + "one, or choose another target"
            )
        }
        for backend in [plan.location.log, plan.location.blobs] {
            try await BlockingPool.run { try backend.prepare() }
        }
        return BackupObject(kind: .changes, node: id, series: max(newest, own ?? 0) &+ 1)
    }

    private func shipLog(_ writer: EntryWriter) async throws {
        var log = BackupLog(node, plan, key, writer)
        var begun = (at: ContinuousClock.now, weight: 0)
        var checked = ContinuousClock.now
        while true {
            let now = ContinuousClock.now
            let seen = state.withLock { $0 }
            let isLong =
                log.writer.weight - begun.weight
                > max(Self.logWeightMin, 2 * (seen.base?.weight ?? 0))
            if seen.snapshot == nil,
                seen.snapshotsWanted > seen.snapshotsDone || isLong || begun.at + .days(1) < now
            {
                begun = (now, log.writer.weight)
                let job = log.beginSnapshot()
                state.change { $0.snapshot = (job, seen.snapshotsWanted) }
            } else if seen.snapshot == nil, let base = seen.base,
                seen.wanted > seen.shipped && plan.location.isFolder
                    || checked + Self.shortWait < now
            {
                checked = now
                guard try await plan.location.log.head(base.end.name) != nil else {
                    throw NodeError(.damaged, "the backup has disappeared from its target")
                }
            }
            try await log.round()
            state.change { [position = log.writer.next.number] state in
                state.shipped = seen.wanted
                state.position = position
                if state.base != nil { state.currentAt = now }
            }
            if seen.isStopping, seen.base != nil { return }
            await state.wait(atMost: Self.pause) {
                $0.wanted == $0.shipped && !($0.isStopping && $0.base != nil)
            }
            try Task.checkCancellation()
        }
    }

    /// A snapshot that fails does not end the log, which still extends the one before.
    private func shipSnapshots() async throws {
        while true {
            try await state.until { $0.snapshot != nil }
            guard let (job, ticket) = state.withLock({ $0.snapshot }) else { continue }
            let began = ContinuousClock.now
            let pause = await retries.attempt("snapshot") {
                do { try await complete(job) } catch {
                    state.change { if $0.base == nil { $0.problem = error.loggedReason } }
                    state.change { $0.snapshotsWanted += 1 }
                    throw error
                }
                state.change { $0.snapshotsDone = ticket }
            }
            // Frequent erasures share snapshots, which take at most half of the time.
            try await Task.sleep(for: pause ?? .now - began)
            state.change { $0.snapshot = nil }
        }
    }

    private func complete(_ snapshot: BackupSnapshot) async throws {
        let (end, weight) = try await snapshot.write()
        let now = ContinuousClock.now
        let ticket = requestRound()
        try await state.until { $0.shipped >= ticket }
        try await snapshot.uploader.put(state.withLock { $0.position }.networkOrder, as: end)
        state.change {
            $0.base = (end, weight)
            $0.problem = nil
            $0.currentAt = max(now, $0.currentAt)
        }
        retries.clear("log")
        let directory = node.configuration.directory
        // `cairn backup verify` may be reading the older one.
        while CollectionHold.forRound(directory) == nil {
            try await Task.sleep(for: Self.pause / 10)
        }
        try await snapshot.uploader.deleteUnused { $0.precedes(snapshot.first) }
        try await snapshot.uploader.deleteUnusedBlobs()
    }

    private func requestRound() -> Int {
        state.change { state in
            state.wanted += 1
            return state.wanted
        }
    }
}

extension ContinuousBackup: WriteBarrier {
    package var refusal: NodeError? {
        guard state.withLock({ $0.problem != nil || $0.currentAt + Self.patience < .now }) else {
            return nil
        }
        return NodeError(
            .unavailable,
            "the backup is not current, and writes must wait for it; nothing was stored",
            hint: "try again later; `cairn doctor` shows the operator why")
    }

    package func flush() async throws {
        let ticket = requestRound()
        await state.wait(atMost: Self.patience) {
            $0.problem == nil && ($0.base == nil || $0.shipped < ticket)
        }
        guard state.withLock({ $0.base == nil || $0.shipped < ticket }) else { return }
        throw NodeError(
            .unavailable, "the change is in effect, but has not reached the backup",
            hint: "retry with the same Idempotency-Key: nothing is stored twice")
    }
}

extension ContinuousBackup: ErasureParticipant {
    /// Returns once the target has only a snapshot that was begun after the keys were destroyed.
    package func confirmErased() async throws {
        let generation = node.records.committer.vault.keystore.withGeneration { Digest.sha256($0) }
        let ticket = state.change { state in
            if exchange(&state.erased, with: generation) != generation {
                state.snapshotsWanted += 1
            }
            state.wanted += 1
            return state.snapshotsWanted
        }
        await state.wait(atMost: Self.shortWait) { $0.snapshotsDone < ticket && $0.problem == nil }
        guard state.withLock({ $0.snapshotsDone < ticket }) else { return }
        throw ErasurePending("the continuous backup still has the older keys")
    }
}

extension ContinuousBackup: HealthSource {
    package var healthWarnings: [String] {
        var lines =
            refusal == nil ? [] : ["backup: \(status.lag.wholeSeconds) s behind; see cairn doctor"]
        if FileSystem.exists(node.configuration.directory.recoveryKey) {
            lines.append("backup: its set-up is not finished; see cairn doctor")
        }
        return lines
    }
}
