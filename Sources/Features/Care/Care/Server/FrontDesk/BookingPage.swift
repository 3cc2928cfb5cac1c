import CairnKit

/// Serves /care/book, which finds the patient for a slot.
struct BookingPage: CareHandler {
    let care: CareReader

    func bookingPage() async throws -> Response {
        try parameters.requireOnly(["slot", "q"])
        let slot = try parameters.value("slot") ?? ""
        let words = try parameters.value("q") ?? ""
        let found =
            words.allSatisfy(\.isWhitespace)
            ? nil : try await handlers.found(words, reader.forFinding(), orSimilar: true)
        var rows = [(path: String, patient: JSONView)]()
        for patient in try found?.versions.map({ try CareRecord($0, for: reader) }) ?? [] {
            // Only this member's current record of a patient can be booked.
            let form = try await care.localPatient(for: patient).map {
                EntryForm.appointment.path($0.id) + "?slot=" + SearchLinks.encoded(slot)
            }
            let other = (patient.isCopy ? "/care/register?from=" : "/patients/") + patient.id
            rows.append((form ?? other, try reader.access.withDeath(patient.json)))
        }
        return await page(title: localized("Book an appointment")) { html in
            html.element("form", [("class", "stack part"), ("action", "/care/book")]) { html in
                html.void("input", [("type", "hidden"), ("name", "slot"), ("value", slot)])
                html.input(
                    localized("Patient's name, birth date, telephone or number"),
                    [("name", "q"), ("value", words), ("autofocus", "")])
                html.element("button", [("class", "first")], localized("Find"))
            }
            if let found {
                html.section(localized("Patients"), id: "found") { html in
                    FindPage.count(&html, words, found)
                    if let gap = found.withheld?.message {
                        html.paragraph(
                            localized("Some patients of other members may be missing: \(gap)."),
                            style: "alert")
                    }
                    html.element("ul", [("class", "people")]) { html in
                        for row in rows {
                            FindPage.row(&html, row.path, row.patient, nowMs: UInt64(nowMs))
                        }
                    }
                }
            }
            html.buttonRow(localized("Register a new patient"), "/care/register")
        }
    }
}
