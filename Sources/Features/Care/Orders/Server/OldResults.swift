import CairnKit

extension Notice.Kind {
    /// Critical results that may be imported history await review; `about` is their number.
    static func oldResults(_ count: Int) -> Notice.Kind {
        Notice.Kind(
            "old-critical-results", isAwaited: true,
            headline: "Critical results with an old date await review: \(count)"
        ) { "critical results with an old date await review: \($0); see \(OldResults.path)" }
    }
}

/// Asks the doctors about critical results that arrived long after their date. Most are imported
/// history, so they raise no alarm and share one notice. But the year may be mistyped.
final class OldResults: RecordNoticeSource {
    private typealias Entry = Worklist<OldResultRule>.Entry

    static let path = "/old-results"

    private let list: Worklist<OldResultRule>
    private let tracker: ResultTracker
    /// Held while access is updated, so that an older list cannot replace a newer one.
    private let turns = KeyedMutex()

    init(_ results: CriticalResults, _ tracker: ResultTracker, _ context: NodeContext) {
        self.tracker = tracker
        list = Worklist(OldResultRule(results: results), context)
        list.afterChanges { [weak self] in try await self?.updateAccess() }
    }

    private var access: AccessControl { tracker.access }

    /// False while some result cannot be read.
    var isComplete: Bool { list.isComplete }

    /// All that await review, the latest arrival first. It also brings access up to date.
    func all() async throws -> [FoundRecord] {
        let entries = try await list.entries()
        try await updateAccess()
        return try await unannounced(entries)
    }

    /// Puts the doctors on the treating teams for one page of results. Doing so for all would open
    /// thousands of charts after an import.
    func updateAccess() async throws {
        let turn = await turns.take(["access"])
        defer { turn.end() }
        let waiting = try await judged()
        let doctors = try waiting.isEmpty ? [] : doctorsReaders()
        var items = [WaitingWork.Item]()
        for found in waiting where items.count < ListPage.rowsMax {
            guard try Self.canReach(found, anyOf: doctors) else { continue }
            items.append(WaitingWork.Item([found], for: .holders([.practitioner])))
        }
        access.waitingWork.set(OldResultRule.name, to: items)
    }

    /// Those that a restricted class or an objection hides from every doctor.
    func withheld(among results: [FoundRecord]) throws -> [FoundRecord] {
        let doctors = try doctorsReaders()
        return try results.filter { try !Self.canReach($0, anyOf: doctors) }
    }

    /// Whether one of them reads a result, or would as one of the treating team.
    private static func canReach(_ found: FoundRecord, anyOf readers: [RecordReader]) throws -> Bool
    {
        try readers.contains { reader in
            let decision = try reader.ignoringLease.judge(found, .read).decision
            return decision.isPermitted || decision.missing.contains(.relationship)
        }
    }

    private func doctorsReaders() throws -> [RecordReader] {
        try PeopleDirectory(state: access.state).staff(and: [])
            .filter { $0.member == access.member && $0.knownRoles.contains(.practitioner) }
            .compactMap { try access.listener($0.id, .treat) }
    }

    /// It does not wait for a rebuild, which after an import would hold up the alarms in an inbox.
    private func judged() async throws -> [FoundRecord] {
        try await unannounced(list.reviewedEntries { _ in true })
    }

    /// Without those that are alarms, and the reports whose values are listed.
    private func unannounced(_ entries: [Entry]) async throws -> [FoundRecord] {
        guard !entries.isEmpty else { return [] }
        let recent = try await list.rule.results.recent().map(\.found)
        let ordered = try await tracker.pending().flatMap(\.critical)
        let alarms = Set((recent + ordered).map(\.row.record))
        let values = Set(
            entries.map(\.found.row).filter { $0.type == "Observation" }.map(\.fhirID))
        return
            entries
            .filter { !alarms.contains($0.found.row.record) && values.isDisjoint(with: $0.item) }
            .map(\.found).sorted { $0.row.lastUpdatedMs > $1.row.lastUpdatedMs }
    }

    func notices(for reader: RecordReader, upTo nowMs: UInt64) async -> [Notice] {
        guard reader.request.caller.holds(.practitioner) else { return [] }
        // A failure must not hide the other notices.
        let waiting = await FailureLog.attempt("looking for old results") { try await judged() }
        let times = (waiting ?? []).map(\.row.lastUpdatedMs)
        guard let lastMs = times.first else { return [] }
        // The first arrival of the latest day, so that a long import is announced once a day.
        let dayMs = Duration.days(1).signedMs
        let atMs = times.last { $0 / dayMs == lastMs / dayMs } ?? lastMs
        let count = times.count
        return [Notice(kind: .oldResults(count), atMs: UInt64(clamping: atMs), about: "\(count)")]
    }

    func address(of notice: Notice) -> String? {
        notice.kind == .oldResults(0) ? Self.path : nil
    }
}
