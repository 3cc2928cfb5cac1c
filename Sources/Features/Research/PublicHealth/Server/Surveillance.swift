import CairnKit

/// Gathers the members' counts at an authority, and tells its officers of outbreaks.
final class Surveillance: Sendable {
    /// An alert of which officers were told.
    private struct Raised: Codable, Sendable {
        let alert: Dashboard.Alert
        let atMs: UInt64
    }

    private let access: AccessControl
    private let duties: ReportingDuties
    private let calls: MemberCalls
    private let raised: FeatureStore<Raised>
    /// Held while alerts are raised, so that each is raised once.
    private let raising = Mutex(())
    private let queue: RetryQueue<Int>

    static let store = StoreDeclaration("outbreak-alerts")
    /// An alert is current for this many days, in which its series raises no second notice.
    static let currentDays = 7
    /// Between two looks at the counts.
    private static let interval = Duration.seconds(300)
    /// More patients than a region has in a day; sums cannot overflow.
    private static let countMax = 10_000_000

    init(_ context: NodeContext, _ duties: ReportingDuties) throws {
        access = context.access
        self.duties = duties
        calls = context.services[MemberCalls.self]
        raised = try FeatureStore(Self.store, context)
        queue = RetryQueue(
            "syndrome-counts", context.services, pauses: .seconds(1)...Self.interval,
            warnsAfter: Self.interval * 3)
    }

    /// The counts now, whose alerts are raised.
    func dashboard() async throws -> Dashboard {
        let dashboard = try await gather()
        // A full disk must not hide the dashboard. The worker tries again, and reports the error.
        do { try raise(dashboard) } catch { queue.add(0) }
        return dashboard
    }

    /// Asks every reporting member now. One that does not answer is left out of all days, so that
    /// the baseline and the latest days cover the same members.
    private func gather() async throws -> Dashboard {
        let today = Int64(CivilDate.dayNumber(ms: access.clock()))
        let firstDay = today + 1 - Int64(Dashboard.countedDays)
        let answers = try await duties.reporters().concurrentMap {
            (name: try self.duties.name(of: $0), parts: await self.counts(of: $0, from: firstDay))
        }.sorted { $0.name < $1.name }
        return Dashboard(
            answers.flatMap { $0.parts ?? [] }, firstDay: firstDay,
            members: answers.filter { $0.parts != nil }.map(\.name),
            missing: answers.filter { $0.parts == nil }.map(\.name))
    }

    /// The current alerts that were raised, without asking the members.
    func latestAlerts() throws -> [Dashboard.Alert] {
        let sinceMs = Int64(clamping: access.clock()) - Duration.days(Self.currentDays).signedMs
        return try raised.all().values.map(\.alert)
            .filter { $0.date > FHIRTime.date(sinceMs) }
            .sorted { ($0.date, $0.title) > ($1.date, $1.title) }
    }

    private func counts(of member: Identifier, from firstDay: Int64) async -> [DailyCounts]? {
        guard let parts: [DailyCounts] = try? await calls.ask(member, CaseMessage.counts, firstDay),
            parts.count <= (SyndromeCounter.regionsMax + 1) * Syndrome.allCases.count,
            parts.allSatisfy({ part in
                part.counts.count == Dashboard.countedDays
                    && part.counts.allSatisfy((0...Self.countMax).contains)
            })
        else { return nil }
        return parts
    }

    private func raise(_ dashboard: Dashboard) throws {
        let current = dashboard.dates.suffix(Self.currentDays)
        try raising.withLock { _ in
            var known = Set<String>()
            for (id, old) in try raised.all() {
                if old.alert.date < dashboard.dates[0] { try raised.remove(id) }
                if current.contains(old.alert.date) { known.insert(old.alert.title) }
            }
            for alert in dashboard.current where !known.contains(alert.title) {
                try raised.write(
                    Raised(alert: alert, atMs: access.clock()),
                    as: Identifier(hashing: alert.title + alert.date))
            }
        }
    }
}

extension Dashboard {
    /// The newest alert of each series in the last days.
    var current: [Alert] {
        let days = dates.suffix(Surveillance.currentDays)
        var seen = Set<String>()
        return alerts.filter { days.contains($0.date) && seen.insert($0.title).inserted }
    }
}

extension Surveillance: PrimaryWorker {
    func run(_ environment: WorkerEnvironment) async {
        await queue.run(startingWith: [0]) { job in
            let dashboard = try await gather()
            try raise(dashboard)
            guard dashboard.missing.isEmpty else {
                let names = dashboard.missing.joined(separator: ", ")
                throw NodeError(.unavailable, "no syndrome counts from \(names)")
            }
            queue.add(job, after: Self.interval)
        }
    }
}

extension Surveillance: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) throws -> [Notice] {
        guard duties.isOfficer(reader.request.caller) else { return [] }
        return try raised.all().map {
            Notice(kind: .outbreakSuspected, atMs: $0.value.atMs, about: "\($0.key)")
        }
    }

    func address(of notice: Notice) -> String? {
        notice.kind == .outbreakSuspected ? PublicHealthPages.dashboard : nil
    }
}

extension Notice.Kind {
    static let outbreakSuspected = Notice.Kind(
        "outbreak-suspected", headline: "A syndrome is unusually frequent: a possible outbreak."
    ) { _ in "a syndrome is unusually frequent: cairn public-health counts" }
}
