import CairnKit
import FHIROperations
import Portal

extension HomeHandler {
    /// GET /patients/{id}/summary: the entries of `$summary`, to print.
    func summaryPage() async throws -> Response {
        let (account, patient) = try await patient()
        let list = try await MedicationList(of: account.row.record, in: reader)
        let medicines = list.current
        let sections = try await FHIROperationsFeature.summaryText(context)
        let gaps = try await gaps(account, hasUnread: false) + list.prohibited.map(\.prohibition)
        return await page(localized("Health summary"), of: account, gaps: gaps, isPrinted: true) {
            html in
            html.paragraph(
                localized(
                    """
                    Made from the records on \(Local.minute(nowMs)), and not checked by a \
                    clinician. A result without a flag may still be abnormal.
                    """
                ), style: "quiet")
            html.element("p", [("class", "buttons")]) { html in
                html.element(
                    "button", [("type", "button"), ("class", "first"), ("id", "print")],
                    localized("Print"))
                html.linkButton(localized("Download the whole record"), account.path + "/download")
            }
            for (place, section) in sections.enumerated() {
                let items = Self.ordered(section.rows).map { item($0, of: patient, medicines) }
                html.section(
                    localized(key: section.title), id: "summary-\(place)", listing: items,
                    empty: localized("No information. That does not mean that there are none."))
            }
            html.script("print.js")
        }
    }

    /// The newest first. Medicines keep their order, since a substitute follows its prescription.
    private static func ordered(_ rows: [SummaryRow]) -> [SummaryRow] {
        guard rows.first?.resource.resourceType?.hasPrefix("Medication") != true else {
            return rows
        }
        return rows.sorted {
            ($0.resource.clinicalDate?.text ?? "") > ($1.resource.clinicalDate?.text ?? "")
        }
    }

    /// An entry with the flags and warnings that the pages of results and medicines give it.
    private func item(_ row: SummaryRow, of patient: JSONView, _ medicines: [MedicationEntry])
        -> WorkItem
    {
        let (cells, resource) = row
        let medicine = medicines.first {
            $0.stored.row.type == resource.resourceType
                && $0.stored.row.fhirID == resource["id"]?.string
        }
        var flag = medicine?.caveat
        if resource.resourceType == "Observation",
            let source = services.all((any ResultSource).self).first
        {
            let found = source.interpreter.interpret(resource, patient: patient)
            if found.level > .normal { flag = found.word }
        }
        let isDuplicate = medicine.map { medicines.count(where: $0.isSameMedicine) > 1 } == true
        // Beside directions, a time of day would read as when to take the medicine.
        let day = resource.clinicalDate.map { TestResults.day($0.text) }
        return WorkItem(
            Local.isolated(cells[0]), path: nil,
            detail: line(
                cells[1], cells[2], day, cells[4], isDuplicate ? Self.duplicateWarning : nil),
            badge: flag.map(translated), isUrgent: flag != nil)
    }
}
