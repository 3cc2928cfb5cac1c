import CairnKit

/// Appointments and visits.
extension EntryForm {
    static let appointment = EntryForm(
        name: "appointment", label: translatable("Appointment"),
        title: translatable("Book an appointment"), button: translatable("Book"),
        roles: CareRoles.reception, query: ["slot"], isDeskWork: true,
        fields: { chart in
            try await [Field("reason", localized("Reason"), isRequired: true)] + chart.slotFields()
                + [
                    Field(
                        "mode", localized("Type"),
                        .radio([
                            ("in-person", localized("In person")), ("remote", localized("Remote")),
                        ]
                        ),
                        isRequired: true, initial: "in-person"),
                    Field(
                        "link", localized("Meeting link"), .url,
                        hint: localized("For a remote appointment.")),
                    Field(
                        "instructions", localized("Instructions for the patient"),
                        hint: localized("Such as the room.")),
                    .sensitivity,
                ]
        }, entries: { try await [$0.appointment($1)] })

    static let move = EntryForm(
        name: "move", label: translatable("Move appointment"),
        title: translatable("Move appointment"), roles: CareRoles.reception,
        query: ["appointment", "slot"], isDeskWork: true,
        fields: { chart in
            let fields = try await chart.slotFields()
            guard let booked = try await chart.bookedAppointment() else { return fields }
            chart.introduce { [patient = chart.patient] html in
                html.element("p", localized("Booked now: \(booked.appointmentLine)"))
                patient.writeChangeNotice(&html)
                html.buttonRow(localized("Choose a free slot"), "/care/schedule?move=\(booked.id)")
            }
            return fields
        },
        entries: { try await [$0.move($1)] })

    static let visit = EntryForm(
        name: "visit", label: translatable("Open visit"), title: translatable("Open a visit"),
        button: translatable("Open visit"),
        roles: CareRoles.reception, query: ["appointment"], isDeskWork: true,
        fields: { chart in
            let booked = try await chart.dueAppointment()
            if booked == nil { try await chart.introduceNextAppointment() }
            var clinician = try await chart.handler.staff.clinicianField(
                localized("Responsible clinician"))
            if let named = booked?.clinician?.identifier?.value {
                clinician.initial = named
            }
            let link = Field(
                "link", localized("Meeting link"), .url, hint: localized("For a remote visit."))
            return [
                Field(
                    "class", localized("Type"), .select(Visit.classes.shown), isRequired: true,
                    initial: booked?.meetingLink == nil ? "AMB" : "VR"),
                Field(
                    "reason", localized("Reason"),
                    initial: booked?.json["description"]?.string ?? ""),
                clinician, .time(localized("Started")),
            ] + (booked?.meetingLink == nil ? [link] : [])
        },
        entries: { chart, values in
            guard chart.visit == nil else {
                throw FormError(
                    nil, localized("This patient already has an open visit. Close it first."))
            }
            var booked = try await chart.dueAppointment()
            // The form has this field, and so checks it, only if no appointment has a link.
            let link = booked?.meetingLink == nil ? values["link"] : nil
            guard link == nil || values["class"] == "VR" else {
                throw FormError("link", localized("Choose Remote visit, or clear this."))
            }
            let start = try chart.handler.past("time", values)
            if let due = booked,
                !PatientQueue(care: chart.handler).isToday(due, atMs: LocalTime(start)?.ms)
            {
                chart.confirm([localized("This appointment stays booked: \(due.appointmentLine)")])
                booked = nil
            }
            chart.confirmIfDeceased()
            let visit = try await Visit.members(
                chart.handler, values, subject: chart.subject, start: start
            ).adding([
                "extension": Visit.extensions(of: "Encounter", link: link),
                "appointment": booked.map { [JSONObject.reference($0.reference)] },
            ])
            let kept = try booked.map { [try $0.changing(JSONObject(["status": "fulfilled"]))] }
            return [.creating("Encounter", visit)] + (kept ?? [])
        })
}

enum Visit {
    /// Encounter classes from HL7's ActCode.
    static let classes: [Field.Option] = [
        ("AMB", "Outpatient visit"), ("VR", "Remote visit"), ("EMER", "Emergency visit"),
        ("IMP", "Inpatient stay"), ("HH", "Home visit"),
    ]

    /// R4 has no element for a meeting link; this is HL7's extension for that of R5.
    static func virtualService(of type: String) -> String {
        "http://hl7.org/fhir/5.0/StructureDefinition/extension-\(type).virtualService"
    }

    /// The `extension` of an Appointment or Encounter that has this meeting link.
    static func extensions(of type: String, link: String?) -> [JSONObject]? {
        link.map { link in
            let address = JSONObject(["url": "address", "valueUrl": link])
            return [JSONObject(["url": virtualService(of: type), "extension": [address]])]
        }
    }

    /// A participant of an Appointment.
    static func participant(_ actor: JSONObject?, _ role: String?) -> JSONObject {
        JSONObject([
            "type": role.map { [JSONObject.hl7("v3-ParticipationType", $0)] }, "actor": actor,
            "required": role == "ENT" ? "information-only" : "required", "status": "accepted",
        ])
    }

    /// The JSON members of an open Encounter. An outpatient or emergency patient is marked
    /// `arrived`, and so waits, unless the clinician is the caller.
    static func members(
        _ handler: CareReader, _ values: FormValues, subject: JSONObject, start: String?
    ) async throws -> JSONObject {
        let kind = values["class"] ?? "AMB"
        var people = [("ATND", try await handler.staff.clinician(values))]
        if values["clinician"] != "\(handler.caller.person)" {
            people.append(("ADM", try await handler.author()))
        }
        let participants = people.filter { $0.1 != nil }.map { role, person in
            JSONObject([
                "type": [JSONObject.hl7("v3-ParticipationType", role)], "individual": person,
            ])
        }
        return JSONObject([
            "status": ["AMB", "EMER"].contains(kind)
                && values["clinician"] != "\(handler.caller.person)" ? "arrived" : "in-progress",
            "class": JSONObject.coding(Systems.hl7("v3-ActCode"), kind),
            "type": JSONObject.texts(classes.label(of: kind)), "subject": subject,
            "participant": participants, "period": JSONObject(["start": start]),
            "reasonCode": JSONObject.texts(values["reason"]),
        ])
    }
}

extension Chart {
    /// Clinician, start and duration: those of the query's `slot` or `appointment`, if it has one.
    /// An appointment keeps its duration in another slot.
    fileprivate func slotFields() async throws -> [Field] {
        var fields = [
            try await handler.staff.clinicianField(localized("With")),
            Field("time", localized("Starts"), .dateTime, isRequired: true),
            Field(
                "minutes", localized("Duration"),
                .integer(Agenda.slotLengths, unit: localized("minutes")), isRequired: true,
                initial: "20"),
        ]
        var initial: [String?] = []
        if let slot = try handler.parameters.value("slot")?.wholeMatch(
            of: /(\w+)\.([0-9]{13})\.([0-9]+)/)
        {
            initial = [
                String(slot.1), Int64(slot.2).map { LocalTime(ms: $0).text }, String(slot.3),
            ]
        }
        if let booked = try await bookedAppointment() {
            let start = booked.bookedStart
            let end = LocalTime(booked.json["end"]?.string)
            let length = Duration.milliseconds((end?.ms ?? 0) - (start?.ms ?? 0))
            let own = [try handler.staff.person(booked.clinician)?.description, start?.text]
            initial = (initial.isEmpty ? own : initial.dropLast()) + ["\(length.wholeMinutes)"]
        }
        for (place, value) in initial.enumerated() { fields[place].initial = value ?? "" }
        return fields
    }

    /// The chosen time, which needs a confirmation if the clinician or the patient is booked, or
    /// if it is outside the sessions of a member that plans them.
    private func slot(_ values: FormValues, moving: CareRecord? = nil) async throws -> (
        start: LocalTime, minutes: Int
    ) {
        guard let start = LocalTime(values["time"]),
            let minutes = values["minutes"].flatMap({ Int($0) }),
            start.ms >= handler.nowMs - LocalTime.toleranceMs
        else { throw FormError("time", localized("This must not be in the past.")) }
        let endMs = start.adding(.minutes(minutes)).ms
        let agenda = try await Agenda(
            during: start.ms...endMs,
            clinician: values["clinician"].flatMap { Identifier(hex: $0) }, patient: patient,
            handler)
        if !agenda.isInSession(values["clinician"], start.ms, endMs),
            try Agenda.usesSessions(handler)
        {
            confirm([localized("This time is outside the clinician's sessions.")])
        }
        let others = agenda.overlapping(start.ms, endMs).filter { $0.record.id != moving?.id }
        if others.contains(where: { $0.clinician?.description == values["clinician"] }) {
            confirm([localized("This clinician already has an appointment at that time.")])
        }
        if try others.contains(where: {
            try handler.ids(of: patient).contains($0.record.patientID)
                && handler.shown($0.record) != nil
        }) {
            confirm([localized("This patient already has an appointment at that time.")])
        }
        confirmIfDeceased()
        return (start, minutes)
    }

    func confirmIfDeceased() {
        guard patient.isDeceased else { return }
        confirm([localized("\(patient.name) has died. Check the patient.")])
    }

    fileprivate func move(_ values: FormValues) async throws -> JSONObject {
        guard let booked = try await bookedAppointment() else {
            throw FormError(nil, localized("This appointment is no longer open."))
        }
        let (start, minutes) = try await slot(values, moving: booked)
        let former = try handler.staff.person(booked.clinician)
        let others = try booked.json.items("participant").filter {
            try former == nil || handler.staff.person($0.reference("actor")) != former
        }
        let people =
            [Visit.participant(try await handler.staff.clinician(values), "ATND")]
            + others.map { JSONObject(copying: $0) }
        return try booked.changing(
            JSONObject([
                "status": "booked", "start": start.text,
                "end": start.adding(.minutes(minutes)).text, "minutesDuration": minutes,
                "participant": people,
            ]))
    }

    fileprivate func appointment(_ values: FormValues) async throws -> JSONObject {
        let (start, minutes) = try await slot(values)
        let link = values["link"]
        guard (link != nil) == (values["mode"] == "remote") else {
            throw FormError(
                "link",
                link == nil
                    ? localized("A remote appointment needs a link.")
                    : localized("Choose Remote, or clear this.")
            )
        }
        let participant = Visit.participant
        var people = [
            participant(subject, nil),
            participant(try await handler.staff.clinician(values), "ATND"),
        ]
        if values["clinician"] != "\(handler.caller.person)" {
            people.append(participant(author, "ENT"))
        }
        return .creating(
            "Appointment",
            JSONObject([
                "meta": values.meta, "extension": Visit.extensions(of: "Appointment", link: link),
                "status": "booked",
                "serviceType": JSONObject.texts(link == nil ? "Appointment" : "Remote appointment"),
                "description": values["reason"], "start": start.text,
                "end": start.adding(.minutes(minutes)).text,
                "minutesDuration": minutes, "patientInstruction": values["instructions"],
                "participant": people,
            ]))
    }

    /// The query's appointment, unless it is on a later day.
    fileprivate func dueAppointment() async throws -> CareRecord? {
        guard let booked = try await bookedAppointment() else { return nil }
        let isPast = booked.bookedStart?.ms ?? 0 < handler.nowMs
        return isPast || PatientQueue(care: handler).isToday(booked) ? booked : nil
    }

    /// Says that a walk-in leaves the next appointment alone, and offers today's for check-in.
    fileprivate func introduceNextAppointment() async throws {
        let since = Instant.format(handler.nowMs - Duration.hours(12).signedMs)
        let coming = try await handler.ownRecords(
            "Appointment", of: patient,
            [("status", "booked"), ("date", "ge\(since)"), ("_sort", "date")], atMost: 1)
        guard let next = coming.first else { return }
        let isToday = PatientQueue(care: handler).isToday(next)
        introduce { html in
            html.element("p", localized("This appointment stays booked: \(next.appointmentLine)"))
            guard isToday else { return }
            html.postButton(
                localized("Check in for it instead"),
                action: StatusChange.appointment.path(next.id) + "/check-in")
        }
    }

    /// The open appointment that the query names.
    fileprivate func bookedAppointment() async throws -> CareRecord? {
        guard let id = try handler.parameters.value("appointment"),
            let found = try await handler.resolve("Appointment/\(id)"),
            try handler.ids(of: patient).contains(found.patientID),
            StatusChange.appointment.applies(to: found)
        else { return nil }
        return found
    }
}

extension CareRecord {
    /// The Reference to the clinician who attends an Appointment or Encounter.
    var clinician: ReferenceView? {
        json.items("participant").filter { $0["type"]?.hasCode(["ENT", "ADM"]) != true }
            .compactMap { $0.reference("actor") ?? $0.reference("individual") }
            .first { $0.literal?.hasPrefix("Practitioner") ?? true }
    }
}
