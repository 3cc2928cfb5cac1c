import CairnKit
import Portal

/// Lets patients list, book and cancel their own appointments. The ledger accepts FHIR resources
/// only from staff, so the node writes on the clinician's behalf, and an extension names who acted.
struct OwnAppointments: CareHandler {
    let care: CareReader

    private static let daysAhead = 28
    private static let bookingsMax = 3
    private static let bookedBy = "urn:cairn:booked-by"
    static let cancelledBy = "urn:cairn:cancelled-by"

    /// GET and POST /patients/{id}/appointments
    func ownAppointmentsPage() async throws -> Response {
        try requireNoQuery()
        let account = try Account(context)
        let patient = try await care.read("Patient", account.row.fhirID)
        let own = try await coming(account)
        let acts = try await mayAct(for: account) && !patient.isDeceased && !patient.isReplaced
        let slots = acts ? try await onlineSlots() : []
        let remote = try await RemoteVisits(care: care).section(of: account.row)
        let list: PageSection = { html in
            remote?(&html)
            html.table(
                [localized("Appointment"), localized("Status")],
                rows: own.map { row($0, mayCancel: acts) },
                empty: localized("No appointment is booked."))
            html.paragraph(
                localized("If it is urgent, or no time suits you, telephone your provider."),
                style: "lead")
        }
        guard !slots.isEmpty || call.head.method == .post else {
            return await page(title: localized("Appointments"), list)
        }
        let options = slots.map {
            (
                $0.key,
                line(Local.minute($0.start.ms), $0.record.json.references("actor").first?.display)
            )
        }
        let fields = [
            Field("slot", localized("Free times"), .select(options), isRequired: true),
            Field("reason", localized("Reason"), isRequired: true), .sensitivity,
        ]
        let form = Form(
            localized("Appointments"), action: call.path, fields: fields, button: localized("Book"),
            introduction: list)
        return try await answer(form: form) { values in
            let turn = await care.service.turns.take([EntryForm.deskTurn])
            defer { turn.end() }
            guard let slot = try await onlineSlots().first(where: { $0.key == values["slot"] })
            else {
                throw FormError("slot", localized("This time has just been taken. Choose another."))
            }
            let booked = try await coming(account).filter {
                $0.reading.state == "booked" && !$0.json.extensions(Self.bookedBy).isEmpty
            }
            guard booked.count < Self.bookingsMax else {
                throw FormError(
                    nil, localized("To book more appointments, telephone your provider."))
            }
            let people = [
                Visit.participant(.reference(patient.reference, display: patient.name), nil),
                Visit.participant(
                    slot.record.json["actor"]?.first.map { JSONObject(copying: $0) }, "ATND"),
            ]
            let appointment = JSONObject([
                "meta": values.meta, "extension": [signature(Self.bookedBy)], "status": "booked",
                "serviceType": JSONObject.texts("Appointment"),
                "description": values["reason"], "start": slot.start.text,
                "end": slot.start.at(slot.endMs).text,
                "minutesDuration": slot.minutes, "participant": people,
            ])
            return try await write(
                .creating("Appointment", appointment), for: slot.clinician, account)
        }
    }

    /// POST /patients/{id}/appointments/{appointment}
    func cancelOwnAppointment() async throws -> Response {
        _ = try await FormValues(call)
        let account = try Account(context)
        guard try await mayAct(for: account),
            let booked = try await coming(account).first(where: { $0.id == call.argument(1) }),
            isCancellable(booked)
        else { throw Self.notOnline }
        let extensions =
            booked.json.items("extension").map { JSONObject(copying: $0) } + [
                signature(Self.cancelledBy)
            ]
        let change = JSONObject([
            "extension": extensions, "status": "cancelled",
            "cancelationReason": JSONObject.concept(
                Systems.hl7("appointment-cancellation-reason"), "pat-cpp",
                "Patient: Canceled via Patient Portal"),
        ])
        return try await write(
            booked.changing(change), for: care.staff.person(booked.clinician), account)
    }

    private static let notOnline = NodeError(
        .conflict, translatable("this cannot be done online"),
        hint: translatable("telephone your provider"))

    private func isCancellable(_ record: CareRecord) -> Bool {
        !record.isCopy && record.reading.state == "booked"
            && LocalTime(record.json["start"]?.string)?.ms ?? 0 > nowMs
    }

    private func row(_ record: CareRecord, mayCancel: Bool) -> [Cell] {
        let what = Cell.link(
            line(record.appointmentLine, record.json["patientInstruction"]?.filled),
            "/patients/\(call.argument(0))#\(record.reference)")
        return [
            what,
            .content { html in
                html.status(translatedTerm(record.reading.state ?? ""))
                if let link = record.comingMeetingLink {
                    html.element("p", [("class", "buttons")]) { $0.meetingButton(link) }
                }
                guard mayCancel, isCancellable(record) else { return }
                html.element("details") { html in
                    html.element("summary", localized("Cancel"))
                    html.postButton(
                        localized("Cancel appointment"), action: "\(call.path)/\(record.id)")
                }
            },
        ]
    }

    private func coming(_ account: Account) async throws -> [CareRecord] {
        let since = Instant.format(nowMs - Duration.hours(12).signedMs)
        return try await care.search(
            "Appointment",
            [
                ("patient", account.row.fhirID), ("status", "booked,cancelled"),
                ("date", "ge\(since)"), ("_sort", "date"),
            ])
    }

    private func mayAct(for account: Account) async throws -> Bool {
        let capacity = try await records.authority.speaker(caller.person, for: account.subject)?
            .capacity
        return capacity == .patient || capacity == .guardian
    }

    private func onlineSlots() async throws -> [Agenda.Slot] {
        try await Agenda(fromMs: nowMs, days: Self.daysAhead + 1, care).freeSlots(afterMs: nowMs)
            .filter {
                $0.record.json.extensions(Agenda.online).first?["valueBoolean"]?.bool == true
                    && $0.endMs < nowMs + Duration.days(Self.daysAhead).signedMs
            }
    }

    private func signature(_ url: String) -> JSONObject {
        JSONObject(["url": url, "valueString": "\(caller.person)"])
    }

    private func write(_ entry: JSONObject, for clinician: Identifier?, _ account: Account)
        async throws -> Response
    {
        guard
            let author = try clinician.flatMap({ try node.access.listener($0, .treat) })?.request
                .caller,
            !CareRoles.clinicians.isDisjoint(with: author.roles)
        else { throw Self.notOnline }
        try await BundleProcessor(records, WriteRequest(caller: author, reader: nil)).write([entry])
        try await node.access.note(.appointment, by: caller.person, for: account.subject)
        return .saved(next: account.path + "/appointments")
    }
}

extension Agenda.Slot {
    fileprivate var key: String { "\(record.id).\(start.ms)" }
}
