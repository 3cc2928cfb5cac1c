import CairnKit
import Formulary
import Orders

/// What a clinician must see first on a chart: urgent vital signs, faltering growth and overdue
/// vaccines. The date of birth decides which records are searched.
struct ChartAlerts: CareHandler {
    let care: CareReader

    private static let news2Age = VaccineCourse.Span(months: 16 * 12)
    /// WHO has no reference for weight beyond this age.
    private static let weighedAge = VaccineCourse.Span(months: 10 * 12)
    /// More than monthly weighing gives in the two years that are compared.
    private static let weightsMax = 30

    func alerts(for patient: CareRecord) async throws -> [PageSection] {
        guard care.may(CareRoles.clinicians), !patient.isDeceased else { return [] }
        var sections = try await attempt(link: nil) { try await vitalSigns(patient) }
        guard let born = care.birthday(of: patient), !care.hasReached(CareRecord.adultAge, patient)
        else { return sections }
        let page = PreventionPage.path(patient.id)
        sections += try await attempt(link: page + "#growth") { try await growth(patient, born) }
        sections += try await attempt(link: page + "#vaccines") {
            let schedule = try await VaccineSchedule(care)
            guard !schedule.courses.isEmpty else { return nil }
            return try await VaccinationCard(of: patient, born: born, schedule, care).alert
        }
        return sections
    }

    /// A record that cannot be read must not take the other alerts, or the consultation, with it.
    private func attempt(link: String?, _ check: () async throws -> String?) async throws
        -> [PageSection]
    {
        let found: String?
        do {
            found = try await check()
        } catch let error as NodeError where [.damaged, .unavailable].contains(error.code) {
            found = localized(
                "Some records cannot be read at the moment, so an alert may be missing.")
        }
        guard let text = found else { return [] }
        return [
            { html in
                html.styleSheet("prevention.css")
                html.element("p", [("class", "alert chart-alert")]) { html in
                    html.text(text + " ")
                    if let link { html.link(localized("Growth and vaccines"), link) }
                }
            }
        ]
    }

    private func vitalSigns(_ patient: CareRecord) async throws -> String? {
        let subject = try records.index.found(record: patient.stored.row.record)?.data.subject
        guard let score = try await TriageScore(of: subject, sinceMs: 0, context), score.isUrgent
        else { return nil }
        let time = Local.minute(score.takenMs)
        let isChild = patient.json["birthDate"] != nil && !care.hasReached(Self.news2Age, patient)
        return isChild
            ? localized("Urgent vital signs for a child, measured \(time).")
            : localized("\(score.text). Measured \(time).")
    }

    private func growth(_ patient: CareRecord, _ born: Int) async throws -> String? {
        guard !care.hasReached(Self.weighedAge, patient) else { return nil }
        return GrowthChart("weight", of: patient, born: born).faltering(
            try await care.sizes(BodySize.weightCodes, of: patient, atMost: Self.weightsMax))
    }
}
