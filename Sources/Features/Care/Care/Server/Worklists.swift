import CairnKit

/// Builds the worklists of appointments and requests for the home page and /care/requests.
struct Worklists: CareHandler {
    let care: CareReader

    private typealias Criteria = [(name: String, value: String)]

    /// Each line is an audited read of a patient's record, so the home page shows few.
    static let homeMax = 25

    /// Doctors see their own appointments; nurses and clerks the whole member's.
    func home() async throws -> PageSection {
        let isDoctor = care.may(CareRoles.doctors)
        let mine = isDoctor ? [try care.staff.namingCaller("practitioner")] : []
        let booked = try await appointments(mine)
        let queue = try await PatientQueue(care: care).queue()
        let drafts =
            care.may(CareRoles.clinicians)
            ? try await UnsignedConsultations(care: care).unsignedConsultations() : []
        let open = isDoctor ? try await received().filter(\.isWaiting).map(\.item) + sent() : []
        let requests = try await workPage(of: open, "requests") { $0 }
        return { html in
            queue(&html)
            html.section(localized("Unsigned consultations"), id: "drafts", listing: drafts)
            html.section(
                localized("Today's appointments"), id: "appointments", listing: booked,
                empty: localized("None is left today."))
            guard isDoctor else { return }
            html.section(
                localized("Referrals and opinions"), id: "requests", listing: requests,
                empty: localized("No request waits for you, and you wait for no answer."))
        }
    }

    /// GET /care/requests
    func requestsPage() async throws -> Response {
        try requireOnlyPages()
        let received = try await workPage(of: received(), "received") { $0.item }
        let sent = try await workPage(of: sent(), "sent") { $0 }
        return await page(title: localized("Referrals and opinions")) { html in
            html.section(
                localized("Received"), id: "received", listing: received,
                empty: localized("No open request is addressed to you."))
            html.section(
                localized("Sent"), id: "sent", listing: sent,
                empty: localized("None is open. Refer or ask from a patient's page."))
        }
    }

    private func appointments(_ more: Criteria) async throws -> [WorkItem] {
        let now = zone.local(LocalTime(ms: nowMs))
        let midnightMs = now.date.startMs - Duration.minutes(now.offsetMinutes).signedMs
        let dates =
            zone.isKnown
            ? [
                "ge" + Instant.format(midnightMs),
                "lt" + Instant.format(midnightMs + Duration.days(1).signedMs),
            ] : [try await care.today()]
        let open: Criteria = [
            ("status", StatusChange.appointment.states.joined(separator: ",")), ("_sort", "date"),
        ]
        let found = try await care.search(
            "Appointment", more + dates.map { ("date", $0) } + open, atMost: Self.homeMax)
        var items: [WorkItem] = []
        for record in found where !record.isCopy {
            items.append(
                WorkItem(
                    try await care.patientName(record),
                    path: StatusChange.appointment.path(record.id),
                    detail: record.appointmentLine,
                    badge: record.meetingLink == nil ? nil : localized("Remote")))
        }
        return items
            + (found.count < Self.homeMax
                ? [] : [WorkItem(localized("There may be more"), path: "/care/schedule")])
    }

    private func received() async throws -> [(item: WorkItem, isWaiting: Bool)] {
        var requests: [CareRecord] = []
        var gap: String?
        for (kind, performer) in [
            (RequestKind.opinion, "\(Records.personSystem)|\(caller.person)"),
            (.referral, "\(Systems.member)|\(caller.member)"),
        ] {
            let criteria = RequestKind.open([kind]) + [("performer:identifier", performer)]
            for page in try await care.searchPages("ServiceRequest", criteria) {
                requests += try page.versions.map(CareRecord.init)
                gap = gap ?? page.withheld?.message
                if !page.unread.isEmpty { gap = CareReader.unreadable.message }
            }
        }
        requests = requests.filter(RequestPage(care: care).isRecipient)
        var items: [(item: WorkItem, isWaiting: Bool)] = []
        for one in try await RequestPage(care: care).consultations(
            requests.filter(\.isUrgent) + requests.filter { !$0.isUrgent })
        {
            let request = one.request
            let isWaiting = one.answers.isEmpty
            let sender =
                try care.staff.memberName(request.stored.sidecar.origin?.custodian)
                ?? request.json.reference("requester")?.display
            let badge =
                !isWaiting
                ? localized("Answered")
                : request.isUrgent ? localized("Urgent") : localized("To answer")
            items.append(
                (
                    try await item(
                        request, sender.map { localized("from \($0)") }, badge,
                        isWaiting && request.isUrgent),
                    isWaiting
                ))
        }
        // An incomplete list must not be mistaken for having no requests.
        guard let gap else { return items }
        let note = WorkItem(
            localized("Requests may be missing"), path: nil, detail: ConsolePage.sentence(gap))
        return items + [(note, true)]
    }

    /// One line for each requisition.
    private func sent() async throws -> [WorkItem] {
        let pages = try await care.searchPages(
            "ServiceRequest",
            RequestKind.open() + [care.staff.namingCaller("requester")])
        guard pages.allSatisfy(\.unread.isEmpty) else { throw CareReader.unreadable }
        let requests = try pages.flatMap(\.versions).map { try CareRecord($0, for: reader) }
        let all = try await RequestPage(care: care).consultations(requests.filter { !$0.isCopy })
        let groups = Dictionary(grouping: all) { $0.request.requisition ?? $0.request.id }
        var items: [WorkItem] = []
        for one in all {
            guard let group = groups[one.request.requisition ?? one.request.id],
                group[0].request.id == one.request.id
            else { continue }
            let answered = group.count { !$0.answers.isEmpty }
            let badge =
                answered == 0
                ? localized("Sent")
                : answered == group.count
                    ? localized("Answered") : localized("\(answered) of \(group.count) answered")
            let to = group.count == 1 ? one.recipient : localized("\(group.count) specialists")
            items.append(try await item(one.request, localized("to \(to)"), badge, false))
        }
        return items
    }

    private func item(
        _ request: CareRecord, _ party: String?, _ badge: String, _ isUrgent: Bool
    ) async throws -> WorkItem {
        WorkItem(
            try await care.patientName(request), path: "/care/requests/\(request.id)",
            detail: line(
                RequestKind(request).map { translatedTerm($0.label) }, request.reading.title,
                party),
            badge: badge,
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
