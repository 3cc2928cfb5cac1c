import CairnKit
import Formulary

/// Shows a patient's medication list at /care/patients/{id}/medicines.
struct MedicationPage: CareHandler {
    let care: CareReader

    func mayStop(_ entry: MedicationEntry) -> Bool {
        entry.state.isCurrent && (!entry.isCopy || entry.reportedStop == nil)
            && care.may(entry.isPrescription ? CareRoles.doctors : CareRoles.clinicians)
    }

    /// What awaits a review is not given anyway, and a doctor's Resume would countersign it unread.
    func mayHold(_ entry: MedicationEntry) -> Bool {
        mayStop(entry) && !entry.isCopy && !entry.awaitsReview
            && entry.json["status"]?.string == "active"
    }

    func mayResume(_ entry: MedicationEntry) -> Bool {
        mayStop(entry) && !entry.isCopy && entry.isOnHold
    }

    private struct Row {
        let title: String
        let path: String
        var badge: String?
        var directions: String?
        var notes: [String]
        var buttons: [(label: String, path: String)] = []
    }

    static func medicinesPath(_ patient: String) -> String { "/care/patients/\(patient)/medicines" }

    /// With `check`, also the safety check of the home medicine with this id.
    func medicationPage() async throws -> Response {
        try parameters.requireOnly(["check"])
        let patient = try await care.read("Patient", try call.resourceID(0))
        let record = patient.stored.row.record
        let local = care.may(CareRoles.clinicians) ? try await care.localPatient(for: patient) : nil
        let list = try await MedicationList(of: record, in: reader, withPast: true)
        let doses = try await care.searchPages(
            "Immunization", [("patient", patient.id), ("_sort", "-date")])
        var gaps = try await reader.missing.members(asking: record).map { translated($0.sentence) }
        let unreadDoses = doses.flatMap(\.unread)
        if !list.unread.isEmpty || !unreadDoses.isEmpty || reader.withheldCopies != nil {
            gaps.append(localized("Some records cannot be read at the moment."))
        }
        if reader.rolesHide("MedicationRequest") {
            gaps.append(localized("Your role does not show medicines."))
        }
        let check = try await check(in: list, patient)
        let review =
            list.current.isEmpty || !(care.may(CareRoles.clinicians) || care.may([.pharmacist]))
            ? nil : try await SafetyHandler(context).safetyReview(of: patient.stored)
        let sections = [
            (
                localized("Current medicines"), "current",
                try list.current.map { try row($0, patient, local) }
            ),
            (
                localized("Vaccinations"), "vaccinations",
                try doses.flatMap(\.versions).compactMap { try row($0, patient) }
            ),
            (localized("History"), "history", try list.past.map { try row($0, patient, local) }),
        ]
        return await page(title: localized("Medication list"), kind: "medicines") { html in
            html.styleSheet("medicines.css")
            for gap in gaps {
                html.paragraph(localized("This list may be incomplete. \(gap)"), style: "alert")
            }
            for entry in list.prohibited { html.paragraph(entry.prohibition, style: "alert") }
            check?(&html)
            if let local { addButtons(local, &html) }
            for (title, id, rows) in sections {
                // Above the medicines if it has a severe alert, and else below them.
                if let review, id == (review.interrupts ? "current" : "vaccinations") {
                    html.section(localized("Allergies and interactions"), id: "review") {
                        $0.safetyReport(review)
                    }
                }
                let empty = reader.nothing(
                    of: id == "vaccinations" ? "Immunization" : "MedicationRequest")
                html.section(title, id: id) { Self.write(rows, empty: empty, &$0) }
            }
        }
    }

    private func addButtons(_ patient: CareRecord, _ html: inout HTML) {
        html.element("p", [("class", "buttons")]) { html in
            if care.may(CareRoles.doctors), !patient.isDeceased {
                html.linkButton(localized("Prescribe"), "/prescribe/\(patient.id)", isPrimary: true)
            }
            for form in [EntryForm.medicine, .vaccination, .round] {
                html.linkButton(localized(key: form.title), form.path(patient.id))
            }
        }
    }

    private func check(in list: MedicationList, _ patient: CareRecord) async throws -> PageSection?
    {
        guard let id = try parameters.value("check"), care.may(CareRoles.clinicians),
            let entry = list.current.first(where: {
                !$0.isPrescription && $0.stored.row.fhirID == id
            })
        else { return nil }
        let report = try await SafetyHandler(context).safetyCheck(
            ProposedMedicine(resource: entry.json), for: patient.stored,
            except: [entry.stored.row.record])
        return {
            $0.section(localized("Saved: \(entry.title)"), id: "check") { $0.safetyReport(report) }
        }
    }

    /// Who prescribed or recorded it, and for when.
    func source(_ entry: MedicationEntry) throws -> String {
        let person = entry.json.reference("requester") ?? entry.json.reference("informationSource")
        let start = entry.json.clinicalDate?.start.map { Local.day($0) }
        let verb =
            entry.json["effectivePeriod"] == nil
            ? localized("Reported") : localized("Reported as taken from")
        return line(
            (entry.isPrescription ? localized("Prescribed") : verb)
                + (start.map { " \($0)" } ?? ""),
            entry.earlierStartMs.map { localized("Taken since \(Local.day(bound: $0))") },
            entry.dispenses.last.map { localized("dispensed \(Local.day(bound: $0.atMs))") },
            entry.state.isCurrent
                ? entry.endMs.map { localized("until \(Local.day(bound: $0))") } : nil,
            person?.display,
            try entry.stored.sidecar.origin.flatMap { try care.staff.memberName($0.custodian) })
    }

    private func row(_ entry: MedicationEntry, _ patient: CareRecord, _ local: CareRecord?) throws
        -> Row
    {
        let reference = entry.stored.row.reference
        let purpose = entry.json["reasonCode"]?.concept.map {
            localized("for \($0)", context: "indication")
        }
        let isUncoded = entry.json["medicationCodeableConcept"].map { $0.code == nil } == true
        var row = Row(
            title: entry.title,
            path: entry.wait != nil && care.may(CareRoles.doctors)
                ? "/prescriptions/\(entry.stored.row.fhirID)"
                : "/patients/\(patient.id)#\(reference)",
            badge: entry.caveat.map(translated),
            directions: entry.directions,
            notes: [line(try source(entry), purpose, isUncoded ? localized("uncoded") : nil)])
        let note = entry.statusNote
        if let why = note.reason {
            row.notes.append(
                line(localized("Reason: \(why)"), note.person, LocalTime.words(note.time)))
        }
        if entry.reportedStop != nil, entry.isPrescription {
            row.notes.append(
                localized(
                    "It can still be dispensed, with a reason, until its prescriber stops it."))
        }
        if entry.substitute != nil {
            row.notes.append(localized("The directions were written for the prescribed medicine."))
        }
        if let local { row.buttons = buttons(entry, local) }
        return row
    }

    private func buttons(_ entry: MedicationEntry, _ local: CareRecord) -> [(
        label: String, path: String
    )] {
        let id = entry.stored.row.fhirID
        var buttons = [(label: String, path: String)]()
        // A medicine that was stopped on purpose needs a new prescription, not a renewal.
        let wasNotStopped =
            entry.json["statusReason"] == nil
            && ["active", "completed"].contains(entry.json["status"]?.string)
        if entry.isPrescription, !entry.isCopy, !local.isDeceased, care.may(CareRoles.doctors),
            entry.reportedStop == nil, !entry.json.isNegated, wasNotStopped || entry.isOnHold
        {
            buttons.append((localized("Renew"), "/prescribe/\(local.id)?renew=\(id)"))
        }
        guard mayStop(entry) else { return buttons }
        let form =
            entry.isPrescription ? "/prescribe/\(local.id)" : EntryForm.medicine.path(local.id)
        if !entry.isCopy { buttons.append((localized("Change"), "\(form)?change=\(id)")) }
        let query = "?medicine=\(entry.stored.row.reference)"
        if mayHold(entry) {
            buttons.append((localized("Hold"), EntryForm.hold.path(local.id) + query))
        }
        if mayResume(entry) {
            buttons.append((localized("Resume"), EntryForm.resume.path(local.id) + query))
        }
        buttons.append(
            (localized("Stop", context: "medicine"), EntryForm.stop.path(local.id) + query))
        return buttons
    }

    private func row(_ immunization: StoredVersion, _ patient: CareRecord) throws -> Row? {
        let dose = try CareRecord(immunization)
        guard dose.reading.mistake == nil else { return nil }
        let number = dose.json["protocolApplied"]?.first?.choice("doseNumber")?.value.scalarText
        let facts = line(
            LocalTime.words(dose.json.choice("occurrence")?.value.string),
            number.map { localized("dose \($0)") },
            dose.json["lotNumber"]?.string.map { localized("lot \($0)") },
            dose.json["primarySource"]?.bool == false ? localized("reported") : nil,
            try immunization.sidecar.origin.flatMap { try care.staff.memberName($0.custodian) })
        let flaw = dose.json["isSubpotent"]?.bool == true ? localized("subpotent") : nil
        return Row(
            title: dose.reading.shownTitle, path: "/patients/\(patient.id)#\(dose.reference)",
            badge: dose.reading.state == "not-done" ? localized("not given") : flaw, notes: [facts])
    }

    private static func write(_ rows: [Row], empty: String, _ html: inout HTML) {
        if rows.isEmpty {
            html.paragraph(empty, style: "quiet")
        }
        for row in rows {
            html.element("article", [("class", "medicine")]) { html in
                html.element("div") { html in
                    html.link(row.title, row.path)
                    if let badge = row.badge { html.element("span", [("class", "badge")], badge) }
                    if let directions = row.directions { html.element("p", directions) }
                    for note in row.notes { html.paragraph(note, style: "quiet") }
                }
                html.element("p", [("class", "buttons")]) { html in
                    for (label, path) in row.buttons {
                        let name = "\(label) \(row.title)"
                        html.element(
                            "a", [("class", "button"), ("href", path), ("aria-label", name)], label)
                    }
                }
            }
        }
    }
}
