import CairnKit
import Orders

/// Manages the queue of outpatients from check-in to the end of their visit.
struct PatientQueue: CareHandler {
    let care: CareReader

    private typealias Place = (visit: CareRecord, isWaiting: Bool, score: TriageScore?)

    private static let waiting = ["arrived", "triaged"]
    /// Of one page: a full waiting room.
    private static let rowsMax = 100

    /// - Parameter ms: a moment of the day in question, by default the present.
    func isToday(_ appointment: CareRecord, atMs ms: Int64? = nil) -> Bool {
        guard let start = appointment.bookedStart.map(zone.local) else { return false }
        let ms = ms ?? nowMs
        return start.day == start.at(ms).day || abs(start.ms - ms) < Duration.hours(4).signedMs
    }

    /// POST /care/appointments/{id}/check-in
    func checkIn() async throws -> Response {
        let values = try await FormValues(call)
        let turn = await care.service.turns.take([EntryForm.deskTurn])
        defer { turn.end() }
        let booked = try await care.read("Appointment", call.resourceID(0))
        guard StatusChange.appointment.applies(to: booked), isToday(booked),
            let named = try await care.patient(of: booked),
            let patient = try await care.localPatient(for: named), !patient.isDeceased
        else {
            throw NodeError(
                .conflict,
                translatable("this is no open appointment for today of a living patient"),
                hint: translatable("reload the page"))
        }
        guard try await care.openVisit(of: patient) == nil else {
            throw NodeError(
                .conflict, translatable("this patient already has an open visit"),
                hint: translatable("close it first"))
        }
        let typed: [String: String?] = [
            "class": booked.meetingLink == nil ? "AMB" : "VR",
            "clinician": try care.staff.person(booked.clinician)?.description,
            "reason": booked.json["description"]?.filled,
        ]
        var visit = try await Visit.members(
            care, FormValues(typed.compactMapValues { $0.map { [$0] } }),
            subject: .reference(patient.reference, display: patient.name),
            start: zone.local(LocalTime(ms: nowMs)).text)
        visit["status"] = "arrived"
        visit.add("appointment", [JSONObject.reference(booked.reference)])
        try await save(
            [.creating("Encounter", visit), booked.changing(JSONObject(["status": "fulfilled"]))],
            values, as: reader)
        return .saved(next: "/care/schedule")
    }

    /// POST /care/visits/{id}/undo. Withdraws a visit in which nothing has happened, and books its
    /// appointment again.
    func undoCheckIn() async throws -> Response {
        let values = try await FormValues(call)
        let turn = await care.service.turns.take([EntryForm.deskTurn])
        defer { turn.end() }
        let visit = try await waitingVisit()
        guard try await !hasRecords(visit) else {
            return await page(title: localized("Undo check-in"), status: .conflict) { html in
                html.paragraph(
                    localized(
                        """
                        This visit already has records. If it is on the wrong patient, a doctor or \
                        nurse corrects it together with them.
                        """), style: "lead")
                html.element("p", [("class", "buttons")]) { html in
                    if care.may(CareRoles.clinicians) { html.wrongPatientButton(visit) }
                    html.link(localized("Front desk"), "/care/schedule")
                }
            }
        }
        var entries = [try visit.changing(JSONObject(["status": RecordStatus.enteredInError]))]
        for reference in try visit.stored.parsed().references("appointment") {
            guard let booked = try await care.resolve(reference.literal), !booked.isCopy,
                booked.reading.state == "fulfilled", booked.patientID == visit.patientID
            else { continue }
            entries.append(try booked.changing(JSONObject(["status": "booked"])))
        }
        try await save(entries, values, as: reader)
        return .saved(next: "/care/schedule")
    }

    /// Counts those that the caller may not read, too.
    private func hasRecords(_ visit: CareRecord) async throws -> Bool {
        guard try records.index.lineage.recorded(in: [visit.stored.row.record]).isEmpty else {
            return true
        }
        let own = IndexClause.subject(anyOf: visit.stored.sidecar.patient.map { [$0] } ?? [])
        let billed = IndexClause.token(parameter: "identifier", anyOf: [.anySystem(code: visit.id)])
        let invoices = try await care.unaudited(
            "Invoice", [own, billed, .status(["issued", "balanced"])])
        guard invoices.isEmpty else { return true }
        // R4 cannot search these by their visit.
        for type in ["AllergyIntolerance", "Immunization"] {
            let visits = try await care.unaudited(type, [own]).map {
                $0.json.reference("encounter")
            }
            if visits.contains(where: { $0?.literal == visit.reference }) { return true }
        }
        return false
    }

    private func waitingVisit() async throws -> CareRecord {
        let visit = try await care.read("Encounter", call.resourceID(0))
        guard !visit.isCopy, Self.waiting.contains(visit.reading.state ?? "") else {
            throw NodeError(
                .conflict, translatable("this patient is no longer waiting"),
                hint: translatable("reload the page"))
        }
        return visit
    }

    /// POST /care/visits/{id}/start
    func callIn() async throws -> Response {
        let values = try await FormValues(call)
        let visit = try await waitingVisit()
        var people = visit.json.items("participant").map { JSONObject(copying: $0) }
        if try care.staff.person(visit.clinician) != caller.person {
            people.insert(
                JSONObject([
                    "type": [JSONObject.hl7("v3-ParticipationType", "ATND")],
                    "individual": try await author(),
                ]), at: 0)
        }
        try await save(
            [visit.changing(JSONObject(["status": "in-progress", "participant": people]))], values,
            as: reader)
        return .saved(next: visit.chartPath ?? "/home")
    }

    /// The open visits, without reading their content, and a state token that changes whenever the
    /// visits or their patients' measurements change.
    private func queued() throws -> (visits: [FoundRecord], hasMore: Bool, state: String) {
        let clauses: [IndexClause] = [
            .status(StatusChange.visit.states), CopyMark.absent,
            .token(parameter: "class", anyOf: [.anySystem(code: "IMP")], negated: true),
        ]
        let visits = try reader.find("Encounter", clauses, limit: .max)
        let subjects = visits.compactMap(\.data.subject)
        let step = IndexLimits.pageRowsMax
        let measured = try stride(from: 0, to: subjects.count, by: step).flatMap { first in
            try reader.find(
                "Observation", [.subject(anyOf: Array(subjects[first...].prefix(step)))],
                sort: .lastUpdatedDescending, limit: 1)
        }
        let query = IndexQuery(type: "Encounter", clauses: clauses, limit: visits.count + 1)
        let hasMore = try records.index.rows(query, in: .whole).count > visits.count
        let versions = (visits + measured).flatMap { $0.row.record.bytes + $0.row.etag.utf8 }
        return (visits, hasMore, Digest.sha256(versions + [hasMore ? 1 : 0]).description)
    }

    /// GET /care/queue. Answers 204 while the queue's state equals `known`, so that polling adds
    /// nothing to any patient's access log.
    func queuePage() async throws -> Response {
        try parameters.requireOnly(["known", "page"])
        guard try parameters.value("known") != queued().state else {
            return .saved(next: call.path)
        }
        return await page(title: localized("Waiting room"), try await queue())
    }

    func queue() async throws -> PageSection {
        let (found, hasMore, state) = try queued()
        let visits = try await reader.opened(all: found).map { try CareRecord($0, for: reader) }
        let (shown, part) = try listPage(of: await ranked(visits), size: Self.rowsMax)
        var rows = [[Cell]]()
        for (visit, isWaiting, score) in shown {
            let sinceMs = visit.startMs
            let waited = max(0, Duration.milliseconds(nowMs - sinceMs).wholeMinutes)
            let minutes = localized("\(waited) min")
            var cells: [Cell] = [
                .link(try await care.patientName(visit), visit.chartPath),
                .text(line(visit.visitTitle, try await reason(for: visit))),
                .text(visit.clinician?.display),
                isWaiting
                    ? .content { $0.element("span", [("data-since", "\(sinceMs)")], minutes) }
                    : .status(localized("Being seen")),
            ]
            if care.may(CareRoles.clinicians) {
                let absence =
                    try reader.hidesReasons(of: visit.stored)
                    ? localized("Not shown") : localized("No score")
                cells.append(
                    .status(
                        score.map { translated($0.text) } ?? absence,
                        isUrgent: score?.isUrgent == true))
            }
            let link = try await RemoteVisit(visit, care)?.link
            rows.append(cells + [actions(in: visit, isWaiting: isWaiting, link: link)])
        }
        let columns =
            [localized("Patient"), localized("Reason"), localized("With"), localized("Waiting")]
            + (care.may(CareRoles.clinicians) ? [localized("Triage")] : [])
            + [localized("Action")]
        return { html in
            html.styleSheet("care.css")
            html.script("queue.js")
            html.section(localized("Queue"), id: "queue") { html in
                html.element(
                    "p", [("class", "bad"), ("role", "status"), ("data-state", state)],
                    hasMore || visits.count < found.count
                        ? localized("Some open visits are not listed.") : "")
                html.table(
                    columns, rows: rows, empty: hasMore ? "" : localized("Nobody is waiting."))
                html.pager(part, at: "/care/queue")
            }
        }
    }

    /// The urgent first, then those who wait, each by how long they have been here.
    private func ranked(_ visits: [CareRecord]) async throws -> [Place] {
        var places = [(rank: Int, sinceMs: Int64, place: Place)]()
        for visit in visits {
            let isWaiting = Self.waiting.contains(visit.reading.state ?? "")
            let score = try await triage(visit)
            let rank = score?.isUrgent == true ? 0 : isWaiting ? 1 : 2
            places.append((rank, visit.startMs, (visit, isWaiting, score)))
        }
        return places.sorted { ($0.rank, $0.sinceMs) < ($1.rank, $1.sinceMs) }.map(\.place)
    }

    func triage(_ visit: CareRecord) async throws -> TriageScore? {
        guard care.may(CareRoles.clinicians) else { return nil }
        return try await TriageScore(
            of: visit.stored.sidecar.patient, sinceMs: visit.startMs - LocalTime.toleranceMs,
            context)
    }

    /// The visit's reason, or else its appointment's. A clerk who checks a patient in cannot see
    /// the appointment's reason, so it is not copied to the visit.
    func reason(for visit: CareRecord) async throws -> String? {
        if let own = visit.reading.finding { return own }
        return try await care.resolve(visit.json.references("appointment").first?.literal)?.json[
            "description"]?.filled
    }

    private func actions(in visit: CareRecord, isWaiting: Bool, link: String?) -> Cell {
        .content { html in
            html.element("div", [("class", "buttons")]) { html in
                if care.may(CareRoles.doctors) {
                    if isWaiting {
                        html.postButton(
                            localized("Call in"), action: visit.visitPath + "/start",
                            isPrimary: true)
                    }
                } else if care.may(CareRoles.clinicians), let patient = visit.patientID {
                    html.linkButton(localized("Triage"), EntryForm.vitals.path(patient))
                } else {
                    html.linkButton(localized("Close visit"), visit.visitPath)
                }
                if let link, care.may(CareRoles.clinicians) { html.meetingButton(link) }
                if isWaiting {
                    html.postButton(localized("Undo check-in"), action: visit.visitPath + "/undo")
                } else if care.may(CareRoles.clinicians) {
                    html.wrongPatientButton(visit)
                }
            }
        }
    }
}

extension CareRecord {
    var startMs: Int64 { LocalTime(reading.time.start)?.ms ?? stored.row.lastUpdatedMs }
    var visitPath: String { StatusChange.visit.path(id) }
    var isStay: Bool { json["class"]?["code"]?.string == "IMP" }
    /// When an Appointment begins.
    var bookedStart: LocalTime? { LocalTime(json["start"]?.string) }

    /// The kind of a visit, in words. Other systems may send only a code.
    var visitTitle: String {
        let concepts = json.items("type").flatMap {
            [$0["text"]] + $0.items("coding").map { $0["display"] }
        }
        let words =
            concepts.compactMap { $0?.filled }.first
            ?? Visit.classes.label(of: json["class"]?["code"]?.string)
        return words.map(translatedTerm) ?? localized("Visit")
    }
}

extension HTML {
    /// Leads to the correction of a visit with its records.
    mutating func wrongPatientButton(_ visit: CareRecord) {
        linkButton(localized("Wrong patient"), "/corrections/\(visit.reference)/move")
    }
}
