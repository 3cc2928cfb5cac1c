import CairnKit
import Formulary

/// Checks an allergy against current medicines. The allergy is saved first, because no warning may
/// block it.
extension Chart {
    /// The path of the allergy's check page; `nil` if the check has nothing to report.
    func allergyCheckPath(_ id: String) async throws -> String? {
        if case .success(let report) = try await check(handler.read("AllergyIntolerance", id)),
            report.alerts.isEmpty, report.notChecked.isEmpty
        {
            return nil
        }
        return "\(EntryForm.allergy.path(patient.id))?check=\(id)"
    }

    func allergyCheckPage(_ id: String) async throws -> Response {
        let allergy = try await handler.read("AllergyIntolerance", id)
        guard allergy.patientID == patient.id else {
            throw NodeError(.notFound, "this patient has no such allergy")
        }
        let result = try await check(allergy)
        return await handler.page(title: localized("Allergy saved")) { html in
            html.element("p", localized("Recorded allergy: \(allergy.reading.title)"))
            switch result {
            case .success(let report): html.safetyReport(report)
            case .failure(let error):
                html.paragraph(
                    localized("Not checked against current medicines: \(error.message)."),
                    style: "alert")
            }
            html.buttonRow(localized("Review medicines"), MedicationPage.medicinesPath(patient.id))
            html.buttonRow(localized("Back to the chart"), "/patients/\(patient.id)")
        }
    }

    private func check(_ allergy: CareRecord) async throws -> Result<SafetyReport, NodeError> {
        do {
            return .success(
                try await SafetyHandler(handler.context).safetyCheck(
                    allergy: ProposedMedicine(resource: allergy.json), for: patient.stored))
        } catch let error as NodeError {
            return .failure(error)
        }
    }
}
