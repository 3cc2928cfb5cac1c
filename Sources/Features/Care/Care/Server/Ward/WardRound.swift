import CairnKit
import Prescriptions

/// Serves /care/round: the doses of all inpatients, the most urgent first.
struct WardRound: CareHandler {
    let care: CareReader

    private typealias Dose = (bed: String, patient: CareRecord, line: RoundLine, hasAlert: Bool)

    func roundPage() async throws -> Response {
        let care = try care.forRound()
        try requireNoQuery()
        var doses = [Dose]()
        var gaps = [String]()
        for (bed, stay) in try await WardPages(care: care).stays() {
            guard let stay = try care.shown(stay), let patient = try await care.patient(of: stay)
            else {
                gaps.append(
                    localized("\(bed): you may not see this patient, whose doses are not listed."))
                continue
            }
            do {
                let round = try await PatientRound(of: patient, stay: stay, care)
                if round.hasHidden {
                    gaps.append("\(bed), \(patient.name): \(PatientRound.hiddenNotice)")
                }
                let alerted = try await AdministrationCheck.alerted(
                    among: round.lines.map(\.order.stored.row), care.context)
                doses += round.lines.map {
                    (bed, patient, $0, alerted.contains($0.order.stored.row.record))
                }
            } catch let error as NodeError where error.code == .unavailable {
                gaps.append(
                    localized("\(bed): the medicines of \(patient.name) cannot be read now."))
            }
        }
        doses.sort { $0.line.rank < $1.line.rank }
        let scheduled = doses.filter { $0.line.order.caveat == nil }.map(\.line.standing)
        let due = scheduled.count { $0.state == .due }
        let late = scheduled.count { $0.state == .late }
        let missed = scheduled.map(\.missed).reduce(0, +)
        let lead = localized("Due: \(due). Late: \(late). Missed in the last 24 hours: \(missed).")
        return await page(title: localized("Ward round"), kind: "desk") { html in
            html.styleSheet("care.css")
            html.paragraph(lead, style: "lead")
            for gap in gaps { html.paragraph(gap, style: "alert") }
            html.table(
                [
                    localized("Bed"), localized("Patient"), localized("Medicine"),
                    localized("Next dose"), localized("Last given"), localized("Action"),
                ],
                rows: doses.map(row),
                empty: localized("No inpatient has a prescription from this site."))
        }
    }

    private func row(_ dose: Dose) -> [Cell] {
        let order = dose.line.order
        let timing: (status: String, detail: String?) =
            switch order.wait {
            case .override: (localized("Awaits a doctor"), localized("do not give it"))
            case .countersignature: (localized("Awaits a countersignature"), nil)
            case nil: dose.line.timing
            }
        return [
            .text(dose.bed), .link(dose.patient.nameAndBirth, "/patients/\(dose.patient.id)"),
            .content { html in
                html.text(order.title + " ")
                if dose.hasAlert { html.status(localized("Severe alert"), isUrgent: true) }
                html.paragraph(order.directions ?? "", style: "source")
            },
            .content { html in
                let isLate = order.caveat == nil && dose.line.standing.state == .late
                html.status(timing.status, isUrgent: isLate || order.wait != nil)
                if let missed = dose.line.missed {
                    html.text(" ")
                    html.status(missed, isUrgent: true)
                }
                if let detail = timing.detail { html.paragraph(detail, style: "source") }
            },
            .text(dose.line.given.first.map { Local.minute($0.startMs) } ?? localized("Not yet")),
            .content {
                $0.linkButton(
                    localized("Record", context: "verb"), EntryForm.round.path(dose.patient.id))
            },
        ]
    }
}
