import CairnKit

/// Builds the actions and sections that this feature adds to a patient's page.
struct PatientSections: CareHandler {
    let care: CareReader

    /// More rooms than a practice has.
    private static let locationsMax = 32
    /// The forms that have a rank, or another group than `record`.
    private static let places: [String: (group: PatientAction.Group, rank: Int?)] = [
        "vitals": (.record, 4), "visit": (.visits, 5),
        "appointment": (.visits, 6), "referral": (.requests, nil), "opinion": (.requests, nil),
        "death": (.administration, nil),
        "details": (.administration, nil), "invoice": (.administration, nil), "bed": (.visits, nil),
        "certificate": (.visits, nil), "round": (.medication, nil),
        "reconcile": (.medication, nil),
    ]

    /// On a copy, the forms are those of this member's record of the patient, or registration.
    func actions(_ shown: CareRecord) async throws -> [PatientAction] {
        let list = PatientAction(
            localized("Medication list"), MedicationPage.medicinesPath(shown.id),
            group: .medication, rank: 7)
        var pages = care.may(CareRoles.medication) ? [list] : []
        if care.may(CareRoles.clinicians) {
            pages.append(
                PatientAction(
                    localized("Growth and vaccines"), "/care/patients/\(shown.id)/prevention",
                    group: .record))
        }
        guard care.may(CareRoles.reception) else { return pages }
        guard let patient = try await care.localPatient(for: shown) else {
            let register = PatientAction(
                localized("Register here to add records"), "/care/register?from=\(shown.id)",
                group: .administration, rank: 0)
            return shown.isCopy ? pages + [register] : pages
        }
        let visit = try await care.openVisit(of: patient)
        if care.may(CareRoles.clinicians) {
            let path = ConsultationHandler.notePath(patient.id)
            pages.append(PatientAction(localized("Note"), path, group: .record, rank: 1))
        }
        var forms = [EntryForm]()
        for form in EntryForm.all where care.may(form.roles) {
            if try await isOffered(form, for: patient, in: visit) { forms.append(form) }
        }
        return pages
            + forms.map { form in
                var (group, rank) = Self.places[form.name] ?? (.record, nil)
                // During a doctor's open visit these forms come first, because the panel beside the
                // chart covers notes, prescriptions and orders.
                if visit != nil, care.may(CareRoles.doctors),
                    ["vitals", "allergy", "referral"].contains(form.name)
                {
                    rank = 0
                }
                guard form.name == EntryForm.visit.name, let visit else {
                    return PatientAction(
                        localized(key: form.label), form.path(patient.id), group: group, rank: rank)
                }
                let close = StatusChange.visit.button(for: visit)
                return PatientAction(close.label, close.path, group: group, rank: rank)
            }
    }

    /// Whether a form applies to this patient at this site now, and has no better place.
    private func isOffered(_ form: EntryForm, for patient: CareRecord, in visit: CareRecord?)
        async throws -> Bool
    {
        switch form.name {
        // These are on the appointment, or on the medication list.
        case "move", "medicine", "stop", "hold", "resume", "vaccination": false
        // The round and the inbox lead there.
        case "omitted": false
        case "round", "reconcile": visit?.isStay == true
        case "visit" where visit?.isStay == true: care.may(CareRoles.clinicians)
        // Every visit's summary has it too.
        case "certificate": visit != nil && !patient.isDeceased
        case "appointment", "plan": !patient.isDeceased
        case "bed": patient.isDeceased ? false : try await mayHaveBeds()
        case "opinion":
            try !handlers.isLoneMember
                || node.people.staff(and: []).contains {
                    $0.id != caller.person && $0.knownRoles.contains(.practitioner)
                }
        default: true
        }
    }

    /// A site with many Locations is taken to have beds, so that no chart opens them all.
    private func mayHaveBeds() async throws -> Bool {
        let query = IndexQuery(
            type: "Location", clauses: [.status(["active"]), CopyMark.absent],
            limit: Self.locationsMax)
        let rows = try records.index.rows(query, in: .whole).map(\.row)
        guard rows.count < Self.locationsMax else { return true }
        return try await records.open(rows, for: .bookkeeping, isDecided: true).contains {
            try $0.parsed()["physicalType"]?.hasCode(["bd"]) == true
        }
    }

    /// An open remote visit, coming appointments, and for doctors the open requests.
    func plannedCare(_ patient: CareRecord) async throws -> PageSection? {
        let since = Instant.format(nowMs - Duration.hours(12).signedMs)
        var items = try await care.search(
            "Appointment",
            [
                ("patient", patient.id), ("status", "booked"), ("date", "ge\(since)"),
                ("_sort", "date"),
            ]
        ).map { found in
            let isManaged = care.may(CareRoles.reception) && !found.isCopy
            return WorkItem(
                localized("Appointment"),
                path: isManaged ? StatusChange.appointment.path(found.id) : "#\(found.reference)",
                detail: found.appointmentLine,
                badge: found.meetingLink == nil ? nil : localized("Remote"))
        }
        if care.may(CareRoles.doctors) {
            var seen: Set<String> = []
            let requests = try await care.search(
                "ServiceRequest", RequestKind.open() + [("patient", patient.id)])
            // Of a requisition's requests, the one that the caller can answer.
            items += (requests.filter(RequestPage(care: care).isRecipient) + requests).filter {
                seen.insert($0.isCopy ? $0.id : $0.requisition ?? $0.id).inserted
            }.map {
                WorkItem(
                    translatedTerm(RequestKind($0)?.label ?? ""), path: "/care/requests/\($0.id)",
                    detail: $0.summary)
            }
        }
        let remote = try await RemoteVisits(care: care).section(of: patient.stored.row)
        if care.may(CareRoles.reception), !care.may(CareRoles.clinicians) {
            return { [items] html in
                remote?(&html)
                html.section(
                    localized("Appointments"), id: "planned", listing: items,
                    empty: localized(
                        "No coming appointment is among the records that you can read."))
            }
        }
        guard !items.isEmpty else { return remote }
        return { [items] html in
            remote?(&html)
            html.styleSheet("care.css")
            html.section(localized("Planned care"), id: "planned", listing: items)
        }
    }

    /// In a record's panel: a note's text, and what can be done with the record.
    func panel(_ record: CareRecord) async throws -> PageSection? {
        let meeting = try await RemoteVisits(care: care).link(of: record)
        let notes = record.notes
        let page = ownPage(of: record)
        let change = StatusChange.all.first { care.may($0.roles) && $0.applies(to: record) }
        let isRequest = care.may(CareRoles.doctors) && RequestKind(record) != nil
        let isMedicine = ["MedicationRequest", "MedicationStatement"].contains(record.type)
        let list = isMedicine && care.may(CareRoles.medication) ? record.patientID : nil
        let hasButtons =
            page != nil || list != nil || change != nil || isRequest
            || (meeting ?? record.comingMeetingLink) != nil
        guard hasButtons || !notes.isEmpty else { return nil }
        return { html in
            if !notes.isEmpty { html.styleSheet("care.css") }
            for note in notes { html.paragraph(note, style: "typed note") }
            guard hasButtons else { return }
            html.element("div", [("class", "buttons")]) { html in
                if let page { html.linkButton(localized("Open and print"), page, isPrimary: true) }
                if let meeting { html.meetingButton(meeting) }
                keep(record, &html)
                if let button = change?.button(for: record) {
                    html.linkButton(button.label, button.path)
                }
                if let list {
                    html.linkButton(
                        localized("Medication list"), MedicationPage.medicinesPath(list))
                }
                if isRequest {
                    html.linkButton(localized("Request and answers"), "/care/requests/\(record.id)")
                }
            }
        }
    }

    private func ownPage(of record: CareRecord) -> String? {
        switch record.type {
        case "Encounter" where care.may(CareRoles.clinicians): record.visitPath + "/summary"
        case "DocumentReference" where care.may(CareRoles.clinicians) && !record.notes.isEmpty:
            "/care/documents/\(record.id)"
        case "Invoice" where care.may(CareRoles.reception): "/care/invoices/\(record.id)"
        default: nil
        }
    }

    /// Adds the buttons for attending a booked appointment, such as joining its meeting or checking
    /// in.
    func keep(_ record: CareRecord, _ html: inout HTML) {
        if let link = record.comingMeetingLink { html.meetingButton(link) }
        guard care.may(CareRoles.reception), StatusChange.appointment.applies(to: record),
            let patient = record.patientID
        else { return }
        if PatientQueue(care: care).isToday(record) {
            html.postButton(
                localized("Check in"),
                action: StatusChange.appointment.path(record.id) + "/check-in", isPrimary: true)
        }
        html.linkButton(
            localized("Open visit"), EntryForm.visit.path(patient) + "?appointment=\(record.id)")
        html.linkButton(localized(key: EntryForm.move.label), "/care/schedule?move=\(record.id)")
        html.linkButton(
            localized(key: StatusChange.noShow.label), StatusChange.noShow.path(record.id))
    }
}
