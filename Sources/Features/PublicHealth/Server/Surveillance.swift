import AccessAudit
import AccessPolicy
import FHIR
import FeatureKit
import LedgerCore
import MemberCalls
import NodeSupport
import Notifications
import Synchronization

/// Gathers the members' counts at an authority, and tells its officers of outbreaks.
final class Surveillance: Sendable {
    /// An alert of which officers were told.
    private struct Raised: Codable {
        let alert: Dashboard.Alert
        let atMs: UInt64
    }

    private let access: AccessControl
    private let duties: ReportingDuties
    private let calls: MemberCalls
    private let folder: JSONFolder<Raised>
    private let raised: Mutex<[Identifier: Raised]>

    /// An alert is current for this many days, in which its series raises no second notice.
    static let currentDays = 7
    /// Between two looks at the counts. While a member is missing it doubles from the first.
    private static let pauses = (first: Duration.seconds(1), last: Duration.seconds(300))
    /// More patients than a region has in a day; sums cannot overflow.
    private static let countMax = 10_000_000

    init(_ context: NodeContext, _ duties: ReportingDuties) throws {
        (access, self.duties) = (context.access, duties)
        calls = context.services[MemberCalls.self]
        folder = JSONFolder(.alerts, context)
        raised = Mutex(try folder.all())
    }

    /// Asks every reporting member now. One that does not answer is left out of all days, so that
    /// the baseline and the latest days cover the same members.
    func dashboard() async throws -> Dashboard {
        let today = Int64(clamping: access.clock()) / Dashboard.dayMs
        let firstDay = today + 1 - Int64(Dashboard.countedDays)
        let members = try duties.reporters()
        let answers = await withTaskGroup(of: (name: String, parts: [DailyCounts]?).self) { group in
            for member in members {
                group.addTask {
                    (self.duties.name(of: member), await self.counts(of: member, from: firstDay))
                }
            }
            return await group.reduce(into: []) { $0.append($1) }.sorted { $0.name < $1.name }
        }
        let dashboard = Dashboard(
            answers.flatMap { $0.parts ?? [] }, firstDay: firstDay,
            members: answers.filter { $0.parts != nil }.map(\.name),
            missing: answers.filter { $0.parts == nil }.map(\.name))
        // A full disk must not hide the dashboard, and the next look tries again.
        try? raise(dashboard)
        return dashboard
    }

    /// The current alerts that were raised, without asking the members.
    var latestAlerts: [Dashboard.Alert] {
        let sinceMs = Int64(clamping: access.clock()) - Int64(Self.currentDays) * Dashboard.dayMs
        return raised.withLock { $0.values.map(\.alert) }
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
        try raised.withLock { raised in
            for (id, old) in raised where old.alert.date < dashboard.dates[0] {
                try folder.files.remove(id)
                raised[id] = nil
            }
            for alert in dashboard.current {
                let isKnown = raised.values.contains {
                    $0.alert.title == alert.title && current.contains($0.alert.date)
                }
                guard !isKnown else { continue }
                let id = try Identifier(hashing: alert.title + alert.date)
                let new = Raised(alert: alert, atMs: access.clock())
                try folder.write(new, as: id)
                raised[id] = new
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
        var pause = Self.pauses.first
        while !Task.isCancelled {
            let isComplete = (try? await dashboard())?.missing.isEmpty == true
            try? await Task.sleep(for: isComplete ? Self.pauses.last : pause)
            pause = isComplete ? Self.pauses.first : min(pause * 2, Self.pauses.last)
        }
    }
}

extension Surveillance: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) -> [Notice] {
        guard duties.isOfficer(reader.request.caller) else { return [] }
        return raised.withLock { $0 }.map {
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
