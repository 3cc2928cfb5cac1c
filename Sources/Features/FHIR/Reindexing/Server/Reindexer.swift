import CairnKit

/// Works off the jobs of `ReindexState`: reads records from the vault and replaces their entries.
final class Reindexer: BackgroundWorker, BlockObserver {
    /// Records in one index transaction, for which writes wait.
    private static let stepRecordsMax = 128
    /// A step ends early after this long, which bounds the memory that large records take.
    private static let stepDurationMax = Duration.milliseconds(100)
    /// Positions that one step scans for records of its types.
    private static let stepPositionsMax: Int64 = 8_192
    /// After a failure, which is usually a storage backend that is offline or a full disk.
    private static let retryPause = Duration.seconds(2)

    private let records: Records
    private let failure = Mutex<String?>(nil)
    /// Counts the blocks after which a job was open.
    private let news = HeadSignal(height: 0)
    private var index: RecordIndex { records.index }

    init(_ records: Records) { self.records = records }

    /// Why the last step failed as a whole; `nil` where it did not.
    var problem: String? { failure.withLock { $0 } }

    /// How far a round over the records with one mark is.
    private struct Round {
        let mark: OutdatedMark
        var position: Int64 = 0
        /// `nil` once there is no further round.
        var due: ContinuousClock.Instant? = .now
    }

    func note(_ blocks: [ExecutedBlock]) {
        if index.reindexing.state.jobs.contains(where: { !$0.hasVisitedAll }) { news.step() }
    }

    func run(_ environment: WorkerEnvironment) async {
        await withTaskExecutorPreference(SerialThread("cairn.reindex")) {
            var rounds = OutdatedMark.allCases.map { Round(mark: $0) }
            while !Task.isCancelled {
                let seen = news.height
                // A restored node may lack keys yet, and hold records that were erased since.
                if environment.servesRecords(), let pause = await work(&rounds) {
                    try? await Task.sleep(for: pause)
                } else {
                    _ = await news.wait(above: seen, atMostMs: Int(Reindexer.retryPause.ms))
                }
            }
        }
    }

    /// - Returns: the pause before the next step. It is as long as the work, so that requests keep
    ///   at least half of one core and of the index's writer; `nil` if there was no work.
    private func work(_ rounds: inout [Round]) async -> Duration? {
        let start = ContinuousClock.now
        do {
            var hasWorked = try await advance()
            for place in rounds.indices {
                if try await retry(&rounds[place]) { hasWorked = true }
            }
            failure.withLock { $0 = nil }
            let spent = ContinuousClock.now - start
            return hasWorked ? min(spent, Reindexer.retryPause) : nil
        } catch {
            guard !Task.isCancelled else { return .zero }
            failure.withLock { $0 = error.nodeMessage }
            return Reindexer.retryPause
        }
    }

    /// One step of the jobs that are furthest behind. They stop where the next job stands, and go
    /// on together with it, so that a record is read once for all of them.
    private func advance() async throws -> Bool {
        let snapshot = index.reindexing
        let open = snapshot.state.jobs.filter { !$0.hasVisitedAll }
        guard let position = open.map(\.position).min() else { return false }
        let jobs = open.filter { $0.position == position }
        let stops = open.map(\.position).filter { $0 > position } + jobs.map(\.lastPosition)
        let end = stops.reduce(position + Reindexer.stepPositionsMax, min)
        let found = try index.ask {
            try $0.rows(
                at: position + 1...end, types: jobs.types, limit: Reindexer.stepRecordsMax)
        }
        let rows = try await read(found, with: snapshot)
        let isWhole = rows.count == found.count && found.count < Reindexer.stepRecordsMax
        try index.commit(
            rows, readWith: snapshot, advancing: jobs,
            to: isWhole ? end : found[rows.count - 1].position)
        return true
    }

    /// One step over marked records: the waiting ones again and again, the lost ones once.
    private func retry(_ round: inout Round) async throws -> Bool {
        guard let due = round.due, due <= .now else { return false }
        let snapshot = index.reindexing
        let found = try index.rows(
            marked: round.mark, after: round.position, limit: Reindexer.stepRecordsMax)
        guard !found.isEmpty else {
            round.due = round.mark == .lost ? nil : .now + Reindexer.retryPause
            round.position = 0
            // A job may have waited for a record that was written or erased since.
            try index.commit([], readWith: snapshot)
            return false
        }
        let rows = try await read(found, with: snapshot)
        // No job waits for a lost record, so it keeps its mark until it has been read.
        let changed = rows.filter { !$0.entries.contains(OutdatedMark.waiting.entry) }
        try index.commit(changed, readWith: snapshot)
        round.position = found[rows.count - 1].position
        return true
    }

    /// The new entries of the first rows, of at least one.
    private func read(
        _ found: [PositionedRow], with snapshot: ReindexSnapshot
    ) async throws -> [ReindexedRow] {
        await records.vault.bring(found.map(\.row.locator))
        let deadline = ContinuousClock.now + Reindexer.stepDurationMax
        var rows: [ReindexedRow] = []
        for row in found.map(\.row) {
            do {
                let indexer = records.committer.indexer
                rows.append(try await indexer.reindex(row, with: snapshot.parameters))
            } catch {
                try Task.checkCancellation()
                let mark: OutdatedMark = try await isLost(row, error) ? .lost : .waiting
                let kept = try index.ask { try $0.entries(row.record) }
                    .filter { $0.parameter != OutdatedMark.parameter }
                rows.append(ReindexedRow(row, entries: kept + [mark.entry]))
            }
            if ContinuousClock.now >= deadline { break }
        }
        return rows
    }

    /// Whether waiting cannot make a version readable. What is being erased counts as lost until
    /// its row goes.
    private func isLost(_ row: IndexRow, _ error: any Error) async throws -> Bool {
        switch error as? VaultError {
        case .unknown, .damaged, .commitmentMismatch: true
        case .unrecoverable: try await records.vault.isLost(row.locator)
        case .some: false
        case nil: error is MalformedBytes || error is JSONError
        }
    }
}

extension [ReindexState.Job] {
    /// The types of all of them; `nil` for all types.
    fileprivate var types: Set<String>? {
        contains { $0.types == nil } ? nil : Set(flatMap { $0.types ?? [] })
    }
}
