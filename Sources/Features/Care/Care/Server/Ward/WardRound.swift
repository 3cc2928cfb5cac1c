import CairnKit
import Prescriptions

/// Serves /care/round: the doses of all inpatients, the most urgent first.
struct WardRound: CareHandler {
    let care: CareReader

    private typealias Dose = (bed: String, patient: CareRecord, line: RoundLine, hasAlert: Bool)

    func roundPage() async throws -> Response {
        try requireNoQuery()
        var doses = [Dose]()
        var gaps = [String]()
        for (bed, stay) in try await WardPages(care: care).stays() {
            guard let stay = try care.shown(stay), let patient = try await care.patient(of: stay)
            else {
                gaps.append("\(bed): you may not see this patient, whose doses are not listed.")
                continue
            }
            do {
                let round = try await PatientRound(of: patient, stay: stay, care)
                if round.hasHidden {
                    gaps.append("\(bed), \(patient.name): \(PatientRound.hiddenNotice)")
                }
                let alerted = try await AdministrationCheck.alerted(
                    among: round.lines.map(\.order.stored.row), context)
                doses += round.lines.map {
                    (bed, patient, $0, alerted.contains($0.order.stored.row.record))
                }
            } catch let error as NodeError where error.code == .unavailable {
                gaps.append("\(bed): the medicines of \(patient.name) cannot be read now.")
            }
        }
        doses.sort { $0.line.rank < $1.line.rank }
        let scheduled = doses.filter { $0.line.order.caveat == nil }.map(\.line.standing)
        let lead =
            "Due: \(scheduled.count { $0.state == .due }). "
            + "Late: \(scheduled.count { $0.state == .late }). "
            + "Missed in the last 24 hours: \(scheduled.map(\.missed).reduce(0, +))."
        return await page(title: "Ward round", kind: "desk") { html in
            html.styleSheet("care.css")
            html.paragraph(lead, style: "lead")
            for gap in gaps { html.paragraph(gap, style: "alert") }
            html.table(
                ["Bed", "Patient", "Medicine", "Next dose", "Last given", "Action"],
                rows: doses.map(row), empty: "No inpatient has a prescription from this site.")
        }
    }

    private func row(_ dose: Dose) -> [Cell] {
        let order = dose.line.order
        let timing: (status: String, detail: String?) =
            switch order.wait {
            case .override: ("Awaits a doctor", "do not give it")
            case .countersignature: ("Awaits a countersignature", nil)
            case nil: dose.line.timing
            }
        return [
            .text(dose.bed), .link(dose.patient.nameAndBirth, "/patients/\(dose.patient.id)"),
            .content { html in
                html.text(order.title + " ")
                if dose.hasAlert { html.status("Severe alert", isUrgent: true) }
                html.paragraph(DosageText.shown(order.json) ?? "", style: "source")
            },
            .content { html in
                html.status(timing.status, isUrgent: timing.status == "Late" || order.wait != nil)
                if let missed = dose.line.missed {
                    html.text(" ")
                    html.status(missed, isUrgent: true)
                }
                if let detail = timing.detail { html.paragraph(detail, style: "source") }
            },
            .text(dose.line.given.first.map { Local.minute($0.startMs) } ?? "Not yet"),
            .content { $0.linkButton("Record", EntryForm.round.path(dose.patient.id)) },
        ]
    }
}
