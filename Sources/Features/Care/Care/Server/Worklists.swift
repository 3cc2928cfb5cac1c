import CairnKit

/// The lists of the home page, the schedule and the page of requests.
extension CareHandler {
    private typealias Criteria = [(name: String, value: String)]

    /// Each line is an audited read of a patient's record, so the home page shows few.
    private static let homeMax = 25

    /// Doctors see their own work; nurses and clerks that of the whole member.
    func home() async throws -> PageSection {
        let isDoctor = may(CareRoles.doctors)
        let mine = isDoctor ? [try namingCaller("practitioner")] : []
        let booked = try await appointments(on: try await today(), mine, atMost: Self.homeMax)
        let visits = try await visits(
            isDoctor ? [try namingCaller("participant")] : [], atMost: Self.homeMax)
        let requests =
            isDoctor ? try await received().filter(\.isWaiting).map(\.item) + sent() : nil
        return { html in
            html.section(
                "Today's appointments", id: "appointments", listing: booked,
                empty: "None today. Book one on a patient's page.")
            html.section(
                "Open visits", id: "visits", listing: visits,
                empty: "None. Open one from an appointment or a patient's page.")
            guard let requests else { return }
            html.section(
                "Referrals and opinions", id: "requests", listing: requests,
                empty: "No request waits for you, and you wait for no answer.")
        }
    }

    /// GET /care/schedule
    func schedulePage() async throws -> Response {
        try parameters.requireOnly(["day"])
        var day = try parameters.value("day") ?? ""
        if day.isEmpty { day = try await today() }
        guard let start = LocalTime(day), start.day == day else {
            throw NodeError(.badRequest, "day is not a date", hint: "use a date such as 2027-03-01")
        }
        let booked = try await appointments(on: day, [], atMost: Self.listMax)
        let visits = try await visits([], atMost: Self.listMax)
        return await page(title: "Schedule") { html in
            html.element("form", [("class", "buttons"), ("action", "/care/schedule")]) { html in
                html.element("span") {
                    $0.void(
                        "input",
                        [("type", "date"), ("name", "day"), ("value", day), ("aria-label", "Day")])
                }
                html.element("button", [("class", "plain")], "Show")
                for (label, days) in [("Previous day", -1), ("Next day", 1)] {
                    html.link(label, "?day=\(start.adding(.days(days)).day)")
                }
            }
            html.section(
                "Appointments on \(FHIRTime.words(day))", id: "appointments", listing: booked,
                empty: "None. Book one on a patient's page.")
            html.section(
                "Open visits", id: "visits", listing: visits,
                empty: "None. Open one from an appointment or a patient's page.")
        }
    }

    /// GET /care/requests
    func requestsPage() async throws -> Response {
        try requireNoQuery()
        let (received, sent) = (try await received().map(\.item), try await sent())
        return await page(title: "Referrals and opinions") { html in
            html.section(
                "Received", id: "received", listing: received,
                empty: "No open request from another member.")
            html.section(
                "Sent", id: "sent", listing: sent,
                empty: "None is open. Refer or ask from a patient's page.")
        }
    }

    /// The date in the time zone in which the nearest appointment was booked.
    private func today() async throws -> String {
        let since = Instant.format(nowMs - Duration.days(1).signedMs)
        let nearest = try await search(
            "Appointment", [("date", "ge\(since)"), ("status", "booked"), ("_sort", "date")],
            atMost: 1)
        return (LocalTime(nearest.first?.json["start"]?.string)?.at(nowMs) ?? LocalTime(ms: nowMs))
            .day
    }

    private func appointments(on day: String, _ more: Criteria, atMost limit: Int) async throws
        -> [WorkItem]
    {
        try await items(.appointment, more + [("date", day), ("_sort", "date")], limit) {
            found, name in
            WorkItem(
                name, path: StatusChange.appointment.path(found.id), detail: found.appointmentLine,
                badge: found.meetingLink == nil ? nil : "Remote")
        }
    }

    private func visits(_ more: Criteria, atMost limit: Int) async throws -> [WorkItem] {
        try await items(.visit, more + [("_sort", "-date")], limit) { visit, name in
            WorkItem(
                name, path: visit.patientID.map { "/patients/\($0)" },
                detail: line(
                    visit.summary, visit.reading.finding, visit.clinician?.display))
        }
    }

    /// This member's open records of a kind, each under its patient's name.
    private func items(
        _ kind: StatusChange, _ criteria: Criteria, _ limit: Int,
        _ item: (CareRecord, String) -> WorkItem
    ) async throws -> [WorkItem] {
        let found = try await search(
            kind.type, criteria + [("status", kind.states.joined(separator: ","))], atMost: limit)
        var items: [WorkItem] = []
        for record in found where !record.isCopy {
            items.append(item(record, try await patientName(record)))
        }
        guard found.count == limit else { return items }
        let path = limit < Self.listMax ? "/care/schedule" : nil
        return items + [
            WorkItem("There may be more", path: path, detail: "The list ends at \(limit).")
        ]
    }

    private func patientName(_ record: CareRecord) async throws -> String {
        try await patient(of: record)?.name ?? "Patient not available"
    }

    private func received() async throws -> [(item: WorkItem, isWaiting: Bool)] {
        var requests: [CareRecord] = []
        var gap: String?
        for (kind, performer) in [
            (RequestKind.opinion, "\(Records.personSystem)|\(caller.person)"),
            (.referral, "\(Systems.member)|\(caller.member)"),
        ] {
            let page = try await searchPage(
                "ServiceRequest", RequestKind.open([kind]) + [("performer:identifier", performer)])
            requests += try page.versions.map(CareRecord.init)
            gap = gap ?? page.withheld?.message
            if !page.unread.isEmpty { gap = Self.unreadable.message }
            if page.nextCursor != nil { gap = "only the newest \(Self.listMax) are listed" }
        }
        requests = requests.filter(isRecipient)
        var items: [(item: WorkItem, isWaiting: Bool)] = []
        for one in try await consultations(
            requests.filter(\.isUrgent) + requests.filter { !$0.isUrgent })
        {
            let (request, isWaiting) = (one.request, one.answers.isEmpty)
            let sender = try memberName(request.stored.sidecar.origin?.custodian)
            let badge = !isWaiting ? "Answered" : request.isUrgent ? "Urgent" : "To answer"
            items.append(
                (
                    try await item(
                        request, sender.map { "from \($0)" }, badge, isWaiting && request.isUrgent),
                    isWaiting
                ))
        }
        // An empty list must not pass for no requests.
        guard let gap else { return items }
        let note = WorkItem(
            "Requests may be missing", path: nil, detail: ConsolePage.sentence(gap))
        return items + [(note, true)]
    }

    /// One line for each requisition.
    private func sent() async throws -> [WorkItem] {
        let requests = try await search(
            "ServiceRequest", RequestKind.open() + [try namingCaller("requester")])
        let all = try await consultations(requests.filter { !$0.isCopy })
        let groups = Dictionary(grouping: all) { $0.request.requisition ?? $0.request.id }
        var items: [WorkItem] = []
        for one in all {
            guard let group = groups[one.request.requisition ?? one.request.id],
                group[0].request.id == one.request.id
            else { continue }
            let answered = group.count { !$0.answers.isEmpty }
            let badge =
                answered == 0
                ? "Sent"
                : answered == group.count ? "Answered" : "\(answered) of \(group.count) answered"
            let to = group.count == 1 ? one.recipient : "\(group.count) specialists"
            items.append(try await item(one.request, "to \(to)", badge, false))
        }
        return items
    }

    private func item(
        _ request: CareRecord, _ party: String?, _ badge: String, _ isUrgent: Bool
    ) async throws -> WorkItem {
        WorkItem(
            try await patientName(request), path: "/care/requests/\(request.id)",
            detail: line(RequestKind(request)?.label, request.reading.title, party), badge: badge,
            isUrgent: isUrgent)
    }
}

extension CareRecord {
    /// When, why and with whom.
    var appointmentLine: String {
        line(
            LocalTime.words(json["start"]?.string),
            json["description"]?.filled ?? reading.shownTitle,
            clinician?.display)
    }
}
