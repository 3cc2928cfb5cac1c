import CairnKit

/// Serves the appointment calendar, which shows a day for all clinicians or a week for one.
struct CalendarPage: CareHandler {
    let care: CareReader

    /// What the query asks for.
    private struct View {
        let day: LocalTime
        /// Whose week it shows; `nil` for a day of all clinicians.
        let person: Identifier?
        /// The appointment for which a free slot is chosen.
        let move: CareRecord?
        /// Whether a week has all its days, however full they are.
        var isWhole: Bool

        /// The parameters that every link keeps.
        var kept: [(name: String, value: String)] {
            let whole: [(name: String, value: String)] = isWhole ? [("whole", "1")] : []
            guard let move else { return whole }
            return [("move", move.id)] + whole
        }

        /// The days of its week, from Monday.
        var week: [LocalTime] {
            let monday = day.adding(.days(-((day.date.weekday + 6) % 7)))
            return (0..<7).map { monday.adding(.days($0)) }
        }

        var moveForm: String? {
            move.map { EntryForm.move.path($0.patientID ?? "") + "?appointment=\($0.id)" }
        }

        func path(_ day: String, week person: Identifier?) -> String {
            "/care/schedule?day=\(day)" + (person.map { "&week=\($0)" } ?? "")
                + kept.map { "&\($0.name)=\($0.value)" }.joined()
        }
    }

    /// The appointments of a week that are shown unless all are asked for. Each opens two records.
    private static let weekMax = 150

    /// From Sunday.
    static var weekdays: [String] {
        [
            localized("Sunday"), localized("Monday"), localized("Tuesday"), localized("Wednesday"),
            localized("Thursday"), localized("Friday"), localized("Saturday"),
        ]
    }

    /// GET /care/schedule
    func schedulePage() async throws -> Response {
        let today = try await care.today()
        let view = try await requestedView(today: today)
        let (days, otherDays) = try chooseDays(for: view)
        let grid = try await grid(view, days: days, today: today)
        let clinicians = try await care.staff.clinicians()
        var title = Self.dayTitle(view.day)
        if let person = view.person {
            let name = await care.staff.clinicianName(person)
            title = localized("The week of \(name)")
        }
        var top: PageSection?
        if let record = view.move, let form = view.moveForm {
            let name = try await care.patientName(record)
            top = { html in
                html.paragraph(localized("Choose a free slot for \(name)."), style: "lead")
                html.paragraph(localized("Booked now: \(record.appointmentLine)"), style: "quiet")
                html.element("p", [("class", "buttons")]) { html in
                    html.linkButton(localized("Enter another time"), form)
                    html.link(localized("Cancel"), StatusChange.appointment.path(record.id))
                }
            }
        } else if view.day.day == today, view.person == nil {
            top = try await PatientQueue(care: care).queue()
        }
        let heading = view.move == nil ? localized("Front desk") : localized("Move appointment")
        let isOfOwn = try care.reader.isLimitedToTeam("Appointment")
        return await page(title: heading, kind: "desk") { html in
            html.styleSheet("care.css")
            html.ownPatientsNote(if: isOfOwn)
            top?(&html)
            html.section(title, id: "appointments") { html in
                Self.controls(view, today: today, clinicians, &html)
                Self.links(to: otherDays, view, &html)
                guard !grid.isEmpty else {
                    return html.paragraph(
                        localized("No appointments and no free slots. Add sessions to get slots."),
                        style: "quiet")
                }
                html.element("div", [("class", "calendar")], grid.write)
            }
        }
    }

    /// A move without a day begins at the week of the appointment's clinician.
    private func requestedView(today: String) async throws -> View {
        let parameters = try parameters
        try parameters.requireOnly(["day", "week", "whole", "move"])
        var day = parameters.value("day") ?? ""
        var person = parameters.value("week").flatMap { Identifier(hex: $0) }
        var move: CareRecord?
        if let id = parameters.value("move") {
            guard let record = try await care.resolve("Appointment/\(id)"),
                StatusChange.appointment.applies(to: record), record.patientID != nil
            else { throw StatusChange.notOpen }
            move = record
            if day.isEmpty {
                day = max(today, record.bookedStart.map(zone.local)?.day ?? today)
                person = try person ?? care.staff.person(record.clinician)
            }
        }
        if day.isEmpty { day = today }
        guard let start = LocalTime(day), start.day == day else {
            throw NodeError(
                .badRequest, translatable("day is not a date"),
                hint: translatable("use a date such as 2027-03-01"))
        }
        let isWhole = parameters.value("whole") != nil
        return View(day: start, person: person, move: move, isWhole: isWhole)
    }

    static func dayTitle(_ time: LocalTime) -> String {
        "\(weekdays[time.date.weekday]), \(Local.date(time.day))"
    }

    private static func controls(
        _ view: View, today: String, _ clinicians: [Field.Option], _ html: inout HTML
    ) {
        html.element("form", [("class", "buttons"), ("action", "/care/schedule")]) { html in
            for (name, value) in view.kept {
                html.void("input", [("type", "hidden"), ("name", name), ("value", value)])
            }
            html.void(
                "input",
                [
                    ("type", "date"), ("name", "day"), ("value", view.day.day),
                    ("aria-label", localized("Day")),
                ])
            html.element("select", [("name", "week"), ("aria-label", localized("Clinician"))]) {
                html in
                html.element("option", [("value", "")], localized("All clinicians"))
                for (value, name) in clinicians {
                    let isShown = value == view.person?.description
                    html.element(
                        "option", [("value", value)] + (isShown ? [("selected", "")] : []), name)
                }
            }
            html.element("button", [("class", "plain")], localized("Show"))
            let (back, forward, days) =
                view.person == nil
                ? (localized("Previous day"), localized("Next day"), 1)
                : (localized("Previous week"), localized("Next week"), 7)
            for (label, day) in [
                (back, view.day.adding(.days(-days)).day), (localized("Today"), today),
                (forward, view.day.adding(.days(days)).day),
            ] { html.link(label, view.path(day, week: view.person)) }
            guard view.move == nil else { return }
            html.linkButton(localized("Book"), "/care/book", isPrimary: true)
            html.linkButton(localized("Sessions"), "/care/sessions")
        }
    }

    private static func links(to days: [LocalTime], _ view: View, _ html: inout HTML) {
        guard !days.isEmpty else { return }
        var whole = view
        whole.isWhole = true
        let wholePath = whole.path(view.day.day, week: view.person)
        html.paragraph(
            localized("This week is too full to show at once. Its other days:"), style: "quiet")
        html.element("p", [("class", "buttons")]) { html in
            for day in days { html.link(dayTitle(day), view.path(day.day, week: view.person)) }
            html.linkButton("\(dayTitle(view.week[0])) – \(dayTitle(view.week[6]))", wholePath)
        }
    }

    /// The days to show, and the others of their week. A week that is too full loses the days
    /// before the chosen one, and then its last ones, but never all its appointments.
    private func chooseDays(for view: View) throws -> (shown: [LocalTime], others: [LocalTime]) {
        guard let person = view.person else { return ([view.day], []) }
        let week = view.week
        guard !view.isWhole else { return (week, []) }
        let starts = try Agenda.starts(in: span(of: week), of: person, care)
        func booked(on days: [LocalTime]) -> Int {
            let shown = span(of: days)
            return starts.count(where: { shown.contains($0) })
        }
        var days = week
        while days.count > 1, booked(on: days) > Self.weekMax {
            var fewer = days
            fewer.remove(at: days[0].ms < view.day.ms ? 0 : days.count - 1)
            guard booked(on: fewer) > 0 else { break }
            days = fewer
        }
        let kept = days.map(\.ms)
        return (days, week.filter { !kept.contains($0.ms) })
    }

    /// The time of consecutive days, in the page's zone or else in UTC.
    private func span(of days: [LocalTime]) -> ClosedRange<Int64> {
        let offset = zone.isKnown ? zone.local(days[0]).offsetMinutes : 0
        let fromMs = days[0].ms - Duration.minutes(offset).signedMs
        return fromMs...fromMs + Duration.days(days.count).signedMs
    }

    private func grid(_ view: View, days: [LocalTime], today: String) async throws -> TimeGrid {
        let agenda = try await Agenda(days: days, span(of: days), of: view.person, care)
        let slots = agenda.booked + agenda.freeSlots(afterMs: nowMs)
        var columns = [TimeGrid.Column]()
        for day in days {
            let date = day.date
            let own = slots.filter { $0.start.date == date }
            let working = own + agenda.sessions.filter { $0.start.date == date }
            for clinician in view.person == nil ? Set(working.map(\.clinician)) : [view.person] {
                var entries = [TimeGrid.Entry]()
                for slot in own where slot.clinician == clinician {
                    let item = try await item(slot, view, agenda)
                    entries.append(TimeGrid.Entry(slot.start, minutes: slot.minutes, item: item))
                }
                let isDay = view.person == nil
                let title = isDay ? await care.staff.clinicianName(clinician) : Self.dayTitle(day)
                let path = view.path(day.day, week: isDay ? clinician : nil)
                columns.append(TimeGrid.Column(title, path: path, entries: entries))
            }
        }
        if view.person == nil { columns.sort { ($0.title, $0.path) < ($1.title, $1.path) } }
        let showsNow = zone.isKnown && days.contains { $0.day == today }
        return TimeGrid(columns: columns, now: showsNow ? zone.local(LocalTime(ms: nowMs)) : nil)
    }

    private func item(_ slot: Agenda.Slot, _ view: View, _ agenda: Agenda) async throws
        -> PageSection
    {
        let clock = slot.start.clock
        if slot.record.type == "Schedule", let clinician = slot.clinician {
            let path =
                (view.moveForm.map { $0 + "&" } ?? "/care/book?")
                + "slot=\(clinician).\(slot.start.ms).\(slot.minutes)"
            let label = localized("\(clock) Free")
            return { $0.element("li", [("class", "free")]) { $0.link(label, path) } }
        }
        guard let record = try care.shown(slot.record) else {
            return { $0.element("li", localized("\(clock) Taken")) }
        }
        let name = try await care.patientName(record)
        let change = StatusChange.appointment
        let isOpen = change.applies(to: record)
        let isDeceased =
            try isOpen
            && record.stored.sidecar.patient.map(reader.access.isDeceased(subject:)) == true
        let sharing = isOpen && slot.clinician != nil ? agenda.overlapping(slot).count : 0
        let states = [
            "fulfilled": localized("Came"), "noshow": localized("No-show"),
            "pending": localized("Pending"),
        ]
        let detail = line(
            localized("\(slot.minutes) min"), record.json["description"]?.filled,
            record.meetingLink.map { _ in localized("Remote") })
        let isMoving = record.id == view.move?.id
        return { html in
            html.element("li", isMoving ? [("aria-current", "true")] : []) { html in
                html.element("div") { html in
                    html.link(
                        "\(clock) \(name)", isOpen ? change.path(record.id) : record.chartPath ?? ""
                    )
                    html.paragraph(detail, style: "quiet")
                }
                if let state = states[record.reading.state ?? ""] { html.status(state) }
                guard isOpen else { return }
                if sharing > 1 { html.status(localized("Double booked"), isUrgent: true) }
                if isDeceased {
                    html.status(localized("Deceased"), isUrgent: true)
                } else if view.move == nil, PatientQueue(care: care).isToday(record) {
                    html.postButton(
                        localized("Check in"), action: change.path(record.id) + "/check-in")
                }
            }
        }
    }
}
