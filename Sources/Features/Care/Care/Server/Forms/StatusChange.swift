import CairnKit

/// A form that ends a visit, appointment, problem, allergy or care plan with a new version.
struct StatusChange: Sendable {
    /// The segment of its path before the record's id.
    let name: String
    let type: String
    let label: String
    let roles: Set<Role>
    /// The statuses from which this change can be made.
    let states: [String]
    /// Its route's name, if the type has several changes.
    var operation: String?
    var fields: @Sendable () -> [Field] = { [] }
    /// The JSON members of the resource that change.
    let members: @Sendable (CareReader, CareRecord, FormValues) throws -> JSONObject

    static let visit = StatusChange(
        name: "visits", type: "Encounter", label: translatable("Close visit"),
        roles: CareRoles.reception,
        states: RecordReader.openVisitStates,
        fields: { [.time(localized("Ended", context: "time"))] },
        members: { handler, visit, values in
            guard !visit.isStay else {
                throw FormError(nil, localized("A doctor or nurse ends a stay, with Discharge."))
            }
            return try handler.ending(visit, values)
        })

    static let appointment = StatusChange(
        name: "appointments", type: "Appointment", label: translatable("Cancel appointment"),
        roles: CareRoles.reception, states: ["booked", "arrived", "checked-in"],
        fields: { [Field("reason", localized("Reason for cancelling"), isRequired: true)] },
        members: { _, _, values in
            JSONObject([
                "status": "cancelled", "cancelationReason": JSONObject.text(values["reason"]),
            ])
        })

    static let noShow = StatusChange(
        name: "no-shows", type: "Appointment", label: translatable("Record a no-show"),
        roles: CareRoles.reception, states: ["booked"], operation: "recordNoShow",
        members: { handler, booked, _ in
            guard LocalTime(booked.json["start"]?.string)?.ms ?? 0 <= handler.nowMs else {
                throw FormError(nil, localized("This appointment has not begun yet."))
            }
            return JSONObject(["status": "noshow"])
        })

    static let all = [
        visit, appointment, noShow,
        StatusChange(
            name: "problems", type: "Condition", label: translatable("Resolve problem"),
            roles: CareRoles.doctors,
            states: ["active", "recurrence", "relapse"],
            fields: { [.time(localized("Resolved", context: "time"))] },
            members: { handler, _, values in
                JSONObject([
                    "clinicalStatus": resolved("condition-clinical"),
                    "abatementDateTime": try handler.past("time", values),
                ])
            }),
        StatusChange(
            name: "allergies", type: "AllergyIntolerance", label: translatable("Resolve allergy"),
            roles: CareRoles.doctors, states: ["active"],
            members: { _, _, _ in
                JSONObject(["clinicalStatus": resolved("allergyintolerance-clinical")])
            }),
        StatusChange(
            name: "plans", type: "CarePlan", label: translatable("Complete care plan"),
            roles: CareRoles.clinicians,
            states: ["active", "on-hold"],
            members: { _, _, _ in JSONObject(["status": "completed"]) }),
    ]

    /// With its text, which replaces any that the earlier status had.
    private static func resolved(_ system: String) -> JSONObject {
        .concept(Systems.hl7(system), "resolved", "Resolved")
    }

    static let notOpen = NodeError(
        .conflict, translatable("this record is no longer open, or belongs to another member"),
        hint: translatable("open it on the patient's page to see its status"))

    func path(_ id: String) -> String { "/care/\(name)/\(id)" }

    /// The button that leads to it. A stay is ended by its discharge instead.
    func button(for record: CareRecord) -> (label: String, path: String) {
        record.isStay
            ? (localized("Discharge"), DischargePage.path(record.id))
            : (localized(key: label), path(record.id))
    }

    func applies(to record: CareRecord) -> Bool {
        record.type == type && !record.isCopy && record.reading.mistake == nil
            && states.contains(record.reading.state ?? "")
    }

    var endpoints: [Endpoint] {
        Endpoint.form(
            path("{id}"), name: operation ?? "end\(type)", permission: .roles(roles),
            summary: "\(label)."
        ) { try await answer(CareReader($0)) }
    }

    private func answer(_ handler: CareReader) async throws -> Response {
        try handler.requireNoQuery()
        let record = try await handler.read(type, try handler.call.resourceID(0))
        guard applies(to: record) else { throw Self.notOpen }
        if record.isStay, handler.may(CareRoles.clinicians), handler.call.head.method != .post {
            return .redirect(DischargePage.path(record.id))
        }
        var fields = self.fields()
        if type == "Encounter",
            let end = try VisitTime(record.stored, handler.records.index, nowMs: handler.nowMs).end
        {
            fields[0].initial = end
        }
        let patient = try await handler.patient(of: record)
        let back = patient.map { "/patients/\($0.id)" } ?? "/home"
        // Worklists link here for an appointment, so this page also has the buttons for attending
        // it.
        let isAppointment = name == Self.appointment.name
        let label = localized(key: label)
        let form = Form(
            isAppointment ? localized("Appointment") : label, action: path(record.id),
            fields: fields,
            button: label, cancel: isAppointment ? nil : back
        ) { html in
            let visit = line(record.visitTitle, LocalTime.words(record.reading.time.start))
            let other = type == "Encounter" ? visit : record.summary
            html.element("p", isAppointment ? record.appointmentLine : other)
            guard isAppointment else { return }
            html.styleSheet("care.css")
            patient?.writeChangeNotice(&html)
            if let words = record.json["patientInstruction"]?.filled { html.element("p", words) }
            html.element("div", [("class", "buttons")]) {
                PatientSections(care: handler).keep(record, &$0)
            }
        }
        return try await handler.answer(form: form) { values in
            let entry = try record.changing(try members(handler, record, values))
            try await handler.save([entry], values, as: handler.reader)
            return .saved(next: back)
        }
    }
}

extension CareRecord {
    /// Says so if a Patient will not learn from their inbox that an appointment has changed.
    func writeChangeNotice(_ html: inout HTML) {
        if isDeceased {
            html.paragraph(localized("\(name) has died. Check the patient."), style: "alert")
        } else if !json.identifiers.contains(where: { $0.person != nil }) {
            let phone = json.items("telecom").first { $0["system"]?.string == "phone" }
            let words = localized("This patient has no account. Tell them of any change yourself.")
            html.paragraph(line(words, phone?["value"]?.filled), style: "quiet")
        }
    }
}

extension CareReader {
    /// The JSON members that end a visit at the form's `time`.
    func ending(_ visit: CareRecord, _ values: FormValues) throws -> JSONObject {
        let time = try end(of: visit, values)
        return JSONObject([
            "status": "finished", "period": JSONObject(["end": time]),
            "location": visit.locations(endingAt: time),
        ])
    }

    /// The form has no seconds, so a visit that ends in its first minute ends when it began.
    private func end(of visit: CareRecord, _ values: FormValues) throws -> String? {
        let text = try past("time", values)
        guard let start = LocalTime(visit.reading.time.start), let end = LocalTime(text),
            end.ms < start.ms
        else { return text }
        guard start.ms - end.ms < Duration.minutes(1).signedMs else {
            throw FormError("time", localized("This must not be before the visit began."))
        }
        return visit.reading.time.start
    }
}
