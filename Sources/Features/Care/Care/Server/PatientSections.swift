import CivilTime
import ConsoleKit
import FHIR
import LedgerCore

/// What this feature adds to a patient's page.
extension CareHandler {
    /// Appointments, and requests, that the page lists.
    private static let plannedMax = 12
    /// What fits one row on a phone.
    private static let phoneButtonsMax = 3

    /// On a copy, the buttons lead to this member's record of the patient, or to registration.
    func actions(_ shown: CareRecord) async throws -> PageSection? {
        guard let patient = try await localPatient(for: shown) else {
            guard shown.isCopy else { return nil }
            return {
                $0.linkButton("Register here to add records", "/care/register?from=\(shown.id)")
            }
        }
        let visit = try await openVisit(of: patient)
        let buttons = EntryForm.all.filter { may($0.roles) }.map { form in
            guard form.name == EntryForm.visit.name, let visit else {
                return (label: form.label, path: form.path(patient.id))
            }
            return (label: StatusChange.visit.label, path: StatusChange.visit.path(visit.id))
        }
        let rarer = buttons.dropFirst(Self.phoneButtonsMax)
        return { html in
            for button in buttons.prefix(Self.phoneButtonsMax) {
                html.linkButton(button.label, button.path)
            }
            guard !rarer.isEmpty else { return }
            html.styleSheet("care.css")
            for button in rarer {
                html.element("a", [("class", "button wide"), ("href", button.path)], button.label)
            }
            html.element("details", [("class", "more-actions")]) { html in
                html.element("summary", "More")
                html.element("div", [("class", "buttons")]) { html in
                    for button in rarer { html.linkButton(button.label, button.path) }
                }
            }
        }
    }

    /// Coming appointments, and for doctors the open requests.
    func plannedCare(_ patient: CareRecord) async throws -> PageSection? {
        let since = Instant.format(nowMs - Duration.hours(12).signedMs)
        var items = try await search(
            "Appointment",
            [
                ("patient", patient.id), ("status", "booked"), ("date", "ge\(since)"),
                ("_sort", "date"),
            ],
            atMost: Self.plannedMax
        ).map { found in
            let isManaged = may(CareRoles.reception) && !found.isCopy
            return WorkItem(
                "Appointment",
                path: isManaged ? StatusChange.appointment.path(found.id) : "#\(found.reference)",
                detail: found.appointmentLine, badge: found.meetingLink == nil ? nil : "Remote")
        }
        if may(CareRoles.doctors) {
            var seen: Set<String> = []
            items += try await search(
                "ServiceRequest", RequestKind.open() + [("patient", patient.id)],
                atMost: Self.plannedMax
            ).filter { seen.insert($0.isCopy ? $0.id : $0.requisition ?? $0.id).inserted }.map {
                WorkItem(
                    RequestKind($0)?.label ?? "", path: "/care/requests/\($0.id)",
                    detail: $0.summary)
            }
        }
        guard !items.isEmpty else { return nil }
        return { [items] html in
            html.styleSheet("care.css")
            html.section("Planned care", id: "planned", listing: items)
        }
    }

    /// In a record's panel: a note's text, and what can be done with the record.
    func panel(_ record: CareRecord) -> PageSection? {
        let notes = record.json.items("content").compactMap { content -> String? in
            guard let attachment = content["attachment"],
                attachment["contentType"]?.string?.hasPrefix("text/plain") == true,
                let bytes = attachment["data"]?.string.flatMap(Base64.decode)
            else { return nil }
            return String(validating: bytes, as: UTF8.self)
        }
        let change = StatusChange.all.first { may($0.roles) && $0.applies(to: record) }
        let isRequest = may(CareRoles.doctors) && RequestKind(record) != nil
        let hasButtons = change != nil || isRequest || record.meetingLink != nil
        guard hasButtons || !notes.isEmpty else { return nil }
        return { html in
            if !notes.isEmpty { html.styleSheet("care.css") }
            for note in notes { html.paragraph(note, style: "typed note") }
            guard hasButtons else { return }
            html.element("p", [("class", "buttons")]) { html in
                keep(record, &html)
                if let change { html.linkButton(change.label, change.path(record.id)) }
                if isRequest {
                    html.linkButton("Request and answers", "/care/requests/\(record.id)")
                }
            }
        }
    }

    /// The buttons that keep a booked appointment.
    func keep(_ record: CareRecord, _ html: inout HTML) {
        if let link = record.meetingLink, record.reading.state != "cancelled" {
            html.element(
                "a",
                [("class", "button"), ("href", link), ("target", "_blank"), ("rel", "noreferrer")],
                "Join meeting")
        }
        guard may(CareRoles.reception), StatusChange.appointment.applies(to: record),
            let patient = record.patientID
        else { return }
        html.linkButton(
            "Open visit", EntryForm.visit.path(patient) + "?appointment=\(record.id)",
            isPrimary: true)
    }
}
