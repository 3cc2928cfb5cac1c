import CairnKit
import Inbox
import Portal
import Prescriptions

/// GET /home for patients and guardians: what needs attention, then each account's tasks.
extension HomeHandler {
    /// How long a result, an answer or an emergency access stays on the home page.
    private static let recentMs = Duration.days(14).signedMs
    /// An older result that arrives now is imported history, unless it is a correction.
    private static let resultAgeMaxMs = Duration.days(90).signedMs
    /// A panel has dozens of values. Critical and changed ones are always listed.
    private static let resultsShown = 3
    /// The notices for which no feature has a section on the home page.
    private static let noticePaths = [
        "emergency": "/inbox", "emergency-here": "/inbox", "release-awaits": "/releases",
        "peer-message": "/peer-support",
    ]

    func home(around others: [PageSection]) async throws -> [PageSection] {
        let all = try Accounts(node: node).all(of: caller)
        let roles = try caller.roles
        let isStaff = roles.contains { $0 != .patient && $0 != .guardian }
        guard !all.isEmpty else {
            guard !isStaff, !roles.isEmpty else { return others }
            let words = localized(
                "No record is linked to your account yet. Ask the registration desk to link it.")
            return others + [{ $0.paragraph(words, style: "lead") }]
        }
        var alerts = [String]()
        var items = [WorkItem]()
        var menus = [PageSection]()
        // A part that fails must neither hide the other parts nor look as if there is nothing to
        // do.
        func attempt(_ part: () async throws -> Void) async throws {
            do {
                try await part()
            } catch let error as NodeError where [.damaged, .unavailable].contains(error.code) {
                alerts.append(Self.unreadable)
            }
        }
        try await attempt { alerts += try await PrescriptionsFeature.recalls(context) }
        var covered = Set<Identifier>()
        var normal = [WorkItem]()
        for account in all {
            var name = account.isWard ? account.row.reference : nil
            try await attempt {
                let patient = try await reader.read(type: "Patient", id: account.row.fhirID)
                    .parsed()
                if account.isWard { name = patient["name"]?.humanName ?? name }
                // Linked registrations show the same records.
                guard !covered.contains(account.subject) else { return }
                covered.formUnion(try reader.combined(account.row.record).subjects)
                let results = try await TestResults(
                    of: account, patient, self, storedSinceMs: nowMs - Self.recentMs)
                let (visits, unread) = try await appointments(account, name)
                items += newResults(results, account, name, areNormal: false) + visits
                normal += newResults(results, account, name, areNormal: true)
                alerts += try await gaps(account, hasUnread: results.hasUnread || unread > 0).map {
                    line(name, $0)
                }
            }
            menus.append(Self.menu(account, ward: name, isFirst: menus.isEmpty))
        }
        try await attempt { items += try await unanswered() }
        try await attempt { items += try await notices() }
        let attention = Self.attention(alerts, items, isStaff ? [] : others)
        let news: PageSection = { [normal] in
            $0.section(
                localized("New results in the usual range"), id: "normal-results", listing: normal)
        }
        return (isStaff ? others : []) + [attention, news] + menus
    }

    private static func attention(_ alerts: [String], _ items: [WorkItem], _ others: [PageSection])
        -> PageSection
    {
        { html in
            html.styleSheet("home.css")
            html.section(localized("Needs attention"), id: "attention") { html in
                var seen = Set<String>()
                for alert in alerts where seen.insert(alert).inserted {
                    html.paragraph(alert, style: "alert")
                }
                if !items.isEmpty || alerts.isEmpty && others.isEmpty {
                    html.worklist(
                        items,
                        empty: localized(
                            "Nothing new is shown here. If you expect a result, ask your care team."
                        ))
                }
                for section in others { section(&html) }
            }
        }
    }

    private func newResults(
        _ results: TestResults, _ account: Account, _ ward: String?, areNormal: Bool
    ) -> [WorkItem] {
        let new = results.current.filter {
            $0.isChanged || $0.timeMs >= nowMs - Self.resultAgeMaxMs
        }
        .filter { areNormal == ($0.level == .normal && !$0.isChanged) }
        .sorted { $0.gravity > $1.gravity }
        let shown = new.prefix(
            max(Self.resultsShown, new.count { $0.isChanged || $0.level == .critical }))
        let items = shown.map { result in
            result.item(
                titled: line(
                    ward,
                    result.isChanged
                        ? localized("Changed result: \(result.title)")
                        : localized("New result: \(result.title)")))
        }
        guard new.count > shown.count else { return items }
        return items + [
            WorkItem(
                line(ward, localized("More new results: \(new.count - shown.count)")),
                path: account.path + "/test-results")
        ]
    }

    /// Those of today and the next week, with the cancelled ones.
    private func appointments(_ account: Account, _ ward: String?) async throws -> (
        [WorkItem], unread: Int
    ) {
        let soon = -Duration.hours(12).signedMs...Duration.days(7).signedMs
        let days = DateMatch(
            .approximately, lowMs: nowMs + soon.lowerBound, highMs: nowMs + soon.upperBound)
        let filters: [CodeFilter] = [
            .codes("status", ["booked", "cancelled"]),
            CodeFilter(.date(parameter: "date", anyOf: [days])),
        ]
        let rows = try reader.compartment(account.row.record)
            .latest(types: ["Appointment"], where: filters, atMost: Int(Int32.max)).rows
        let (versions, unread) = try await reader.readable(rows)
        let items = try versions.reversed().compactMap { stored -> WorkItem? in
            let json = try stored.parsed()
            guard let startMs = json["start"]?.string.flatMap(FHIRTime.range)?.lowMs,
                soon.contains(startMs - nowMs)
            else { return nil }
            let isCancelled = json["status"]?.string == "cancelled"
            return WorkItem(
                line(
                    ward,
                    isCancelled ? localized("Cancelled appointment") : localized("Appointment")),
                path: account.path + "/appointments",
                detail: line(Local.minute(startMs), json["description"]?.filled))
        }
        return (items, unread)
    }

    private func unanswered() async throws -> [WorkItem] {
        try await conversations.all("\(caller.person)", reader).map(\.value).filter {
            $0.isOverdue(atMs: nowMs) && nowMs - $0.lastMs < Conversation.overdueMs + Self.recentMs
        }
        .map {
            WorkItem(
                line($0.title, Local.day($0.waitingSinceMs)), path: $0.path,
                detail: Self.overdueWarning, isUrgent: true)
        }
    }

    private func notices() async throws -> [WorkItem] {
        var seen = Set<String>()
        return try await NoticeReader(reader).notices(
            sinceMs: UInt64(clamping: nowMs - Self.recentMs), latestMax: 0
        ).compactMap {
            notice in
            let path =
                [.messageAnswered, .messageReceived].contains(notice.kind)
                ? Conversation.path(notice.about) : Self.noticePaths[notice.kind.rawValue]
            guard let path, seen.insert(path).inserted else { return nil }
            return WorkItem(
                translatedTerm(notice.kind.headline), path: path,
                detail: Local.minute(Int64(clamping: notice.atMs)))
        }
    }

    private static func menu(_ account: Account, ward: String?, isFirst: Bool) -> PageSection {
        let path = account.path
        // A guardian cannot enrol a ward's device, and finds those of the care team on the chart.
        let devices = WorkItem(
            localized("Your devices"), path: "\(path)/devices",
            detail: localized("Add or remove a wearable"))
        let tasks =
            [
                (localized("Medicines"), "\(path)/medicines", localized("Request a refill")),
                (localized("Test results"), "\(path)/test-results", localized("Values and trends")),
                (localized("Messages"), "\(path)/messages", localized("Write to the care team")),
                (localized("Appointments"), "\(path)/appointments", localized("Book or cancel")),
                (localized("Insurance"), "/insurance", localized("Who pays what")),
                (localized("Health summary"), "\(path)/summary", localized("To print or save")),
                (
                    localized("Download the whole record"), "\(path)/download",
                    localized("One FHIR file (JSON)")
                ),
            ].map { WorkItem($0, path: $1, detail: $2) } + (account.isWard ? [] : [devices])
        let links = [
            (localized("Open the record"), path), (localized("Sharing"), path + "/sharing"),
            (localized("Access log"), path + "/access-log"),
            (localized("Your keys"), "/keys"), (localized("Request erasure"), path + "/erasure"),
        ]
        return { html in
            html.section(
                ward ?? localized("Your health"),
                id: isFirst ? "tasks" : "tasks-\(account.row.fhirID)"
            ) { html in
                if account.isWard { html.paragraph(guardianNote, style: "quiet") }
                html.element("div", [("class", "tiles")]) { $0.worklist(tasks, empty: "") }
                html.element("p", [("class", "links")]) { html in
                    for (label, path) in links { html.link(label, path) }
                }
            }
        }
    }
}
