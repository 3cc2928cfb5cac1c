package import CairnKit

/// Keeps the insider report's findings as the audit log is written. Each event is judged in the
/// background or else before the next report, so a report sees every earlier read and judges few.
final class ReadReview: BackgroundWorker, ClosableService {
    /// It has a value only from an orderly stop until the next start, because a crash loses the
    /// changes that were not yet traced. Without one, the last month is reviewed anew.
    static let declaration = StoreDeclaration("insider-report", .local)
    /// Days that one report goes back: a month at most.
    static let days: ClosedRange<UInt64> = 1...31
    static let daysUsual: UInt64 = 7

    /// A smaller backlog is left to the next report, or for `delayMax`.
    static let backlogMax = 100
    /// Between two looks at the backlog.
    private static let pause = Duration.seconds(1)
    private static let delayMax = Duration.minutes(1)

    private let access: AccessControl
    private let store: FeatureStore<ReviewProgress.Saved>
    private let begunWith: ReviewProgress.Saved?
    private let thread = SerialThread("cairn.report")
    private let changes = Mutex(ChartChanges())
    private let turns = KeyedMutex()
    /// `nil` before the first turn, and during each.
    private let progress = Mutex<ReviewProgress?>(nil)

    init(_ context: NodeContext) throws {
        access = context.access
        let store = try FeatureStore<ReviewProgress.Saved>(Self.declaration, context)
        self.store = store
        let member = context.access.member
        begunWith = FailureLog.attempt("restoring the insider report") { try store.read(member) }
        FailureLog.attempt("restoring the insider report") { try store.remove(member) }
        context.records.index.observe { [weak self] in self?.note($0) }
    }

    private func note(_ records: [FoundRecord]) {
        changes.withLock { changes in
            for record in records { changes.add(record) }
        }
    }

    func run(_ environment: WorkerEnvironment) async {
        var due = ContinuousClock.now + Self.delayMax
        while (try? await Task.sleep(for: Self.pause)) != nil {
            // A node that is catching up may lack the Patient, and so miss a tie.
            guard environment.servesRecords() else { continue }
            let isDue = ContinuousClock.now >= due
            if isDue { due = ContinuousClock.now + Self.delayMax }
            do {
                try await withProgress { progress in
                    guard isDue || progress.backlog >= Self.backlogMax else { return }
                    try await self.catchUp(&progress)
                }
            } catch { FailureLog.note("reviewing the audit log", error) }
        }
        // The audit log is closed before this service.
        do {
            try await withProgress { try $0.traceChanges() }
        } catch { FailureLog.note("saving the insider report", error) }
    }

    /// Saves what the next start continues from, unless that would miss a change.
    func close() {
        guard takeChanges().revised.isEmpty else { return }
        var newest = begunWith
        if let current = progress.withLock({ $0 }) { newest = current.saved }
        guard let saved = newest else { return }
        FailureLog.attempt("saving the insider report") {
            try store.write(saved, as: access.member)
        }
    }

    /// The findings in all audit events so far.
    func findings() async throws -> AuditFindings {
        try await withProgress { progress in
            try await self.catchUp(&progress)
            return progress.findings
        }
    }

    /// Runs `body` alone, with the changes so far noted.
    func withProgress<Value: Sendable>(
        _ body: (inout ReviewProgress) async throws -> Value
    ) async throws -> Value {
        let turn = await turns.take(["review"])
        defer { turn.end() }
        return try await withTaskExecutorPreference(thread) { () async throws -> Value in
            var current = try takeProgress()
            defer { progress.withLock { [current] in $0 = current } }
            current.note(takeChanges())
            return try await body(&current)
        }
    }

    private func takeProgress() throws -> ReviewProgress {
        let neededDay = CivilDate.dayNumber(ms: access.clock()) - Int(Self.days.upperBound)
        // One day more, for a clock that is set back a little.
        let firstDay = max(0, neededDay - 1)
        var current =
            try progress.withLock { $0 }
            ?? ReviewProgress(access, firstDay: firstDay, saved: begunWith)
        if current.firstDay > max(0, neededDay) {
            current = try ReviewProgress(access, firstDay: firstDay, saved: nil)
        }
        // Only now, when nothing can fail. A second reference would make each change a copy.
        progress.withLock { $0 = nil }
        current.forget(before: firstDay)
        return current
    }

    private func takeChanges() -> ChartChanges {
        changes.withLock { changes -> ChartChanges in
            defer { changes = ChartChanges() }
            return changes
        }
    }

    private func catchUp(_ progress: inout ReviewProgress) async throws {
        // What is read meanwhile is for the next review.
        let end = access.log.count
        try progress.traceChanges()
        while try await progress.judgeEvents(through: end) {}
        try await progress.reviseFindings()
    }
}

extension CairnNode {
    /// Reads since a time that a privacy officer should look at, those with the most reasons first.
    /// It goes back a month at most.
    package func insiderReport(sinceMs: UInt64) async throws -> [InsiderReport.Suspicion] {
        try await findings().reads.suspicions(sinceMs: sinceMs)
    }

    func findings() async throws -> AuditFindings {
        try await services[ReadReview.self].findings()
    }
}
