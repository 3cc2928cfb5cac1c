package import CairnKit

/// Keeps the insider report's findings as the audit log is written. Each event is judged in the
/// background or else before the next report, so a report sees every earlier read and judges few.
final class ReadReview: BackgroundWorker {
    /// Without it, the last month is reviewed anew.
    static let declaration = StoreDeclaration("insider-report", .local)
    /// Days that one report goes back: a month at most.
    static let days: ClosedRange<UInt64> = 1...31
    static let daysUsual: UInt64 = 7

    /// A smaller backlog is left to the next report, or until the findings are saved.
    static let backlogMax = 100
    /// Between two looks at the backlog.
    private static let pause = Duration.seconds(1)
    private static let savePause = Duration.minutes(1)

    private let access: AccessControl
    private let store: FeatureStore<ReviewProgress.Saved>
    private let thread = SerialThread("cairn.report")
    private let changes = Mutex(ChartChanges())
    private let turns = KeyedMutex()
    /// `nil` before the first turn, and during each.
    private let progress = Mutex<ReviewProgress?>(nil)

    init(_ context: NodeContext) throws {
        access = context.access
        store = try FeatureStore(Self.declaration, context)
        context.records.index.observe { [weak self] in self?.note($0) }
    }

    private func note(_ records: [FoundRecord]) {
        changes.withLock { changes in
            for record in records { changes.add(record) }
        }
    }

    func run(_ environment: WorkerEnvironment) async {
        var nextSave = ContinuousClock.now + Self.savePause
        while (try? await Task.sleep(for: Self.pause)) != nil {
            let isSaveDue = ContinuousClock.now >= nextSave
            if isSaveDue { nextSave = ContinuousClock.now + Self.savePause }
            do {
                try await withProgress { progress in
                    if isSaveDue || progress.backlog >= Self.backlogMax {
                        try await self.catchUp(&progress)
                    }
                    if isSaveDue { try self.save(&progress) }
                }
            } catch { FailureLog.note("reviewing the audit log", error) }
        }
        do {
            try await withProgress { progress in
                try progress.traceChanges()
                try self.save(&progress)
            }
        } catch {
            // The next start continues from the save before.
            FailureLog.note("saving the insider report", error)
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
        let known = progress.withLock { progress -> ReviewProgress? in
            defer { progress = nil }
            return progress
        }
        var current = try known ?? ReviewProgress(access, firstDay: firstDay, saved: saved())
        if current.firstDay > max(0, neededDay) {
            current = try ReviewProgress(access, firstDay: firstDay, saved: nil)
        }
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

    private func saved() -> ReviewProgress.Saved? {
        FailureLog.attempt("restoring the insider report") { try store.read(access.member) }
    }

    private func save(_ progress: inout ReviewProgress) throws {
        guard !progress.isSaved else { return }
        try store.write(progress.saved, as: access.member)
        progress.isSaved = true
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
