import CairnKit
import Prescriptions

/// Serves /care/round: the doses of all inpatients, the most urgent first.
struct WardRound: CareHandler {
    let care: CareReader

    private typealias Dose = (bed: String, stay: CareRecord, line: RoundLine, alerts: OrderAlerts)
    /// What all lines of a stay say of its patient.
    private typealias Inpatient = (id: String, name: String)

    func roundPage() async throws -> Response {
        try parameters.requireOnly(["page"])
        return try await WardRound(care: care.forRound()).list()
    }

    /// The lines of all inpatients, and what they leave out. Only the named patients are audited.
    private func allDoses() async throws -> (doses: [Dose], gaps: [String]) {
        let charts = try await services[DueDoses.self].charts()
        var doses = [Dose]()
        var gaps = [String]()
        for (bed, stay) in try await WardPages(care: care).stays() {
            guard try reader.referenced(type: stay.type, id: stay.id) != nil,
                let id = stay.patientID, try reader.referenced(type: "Patient", id: id) != nil
            else {
                gaps.append(
                    localized("\(bed): you may not see this patient, whose doses are not listed."))
                continue
            }
            if try stay.stored.sidecar.patient.map(reader.access.isDeceased(subject:)) == true {
                let name = try await care.patientName(stay)
                gaps.append(localized("\(bed): no doses are listed for \(name)."))
                continue
            }
            do {
                let round = try await round(of: stay, charts[stay.stored.row.record])
                doses += round.lines.map { (bed, stay, $0, round.alerts) }
                guard round.hasHidden else { continue }
                gaps.append(
                    "\(bed), \(try await care.patientName(stay)): \(PatientRound.hiddenNotice)")
            } catch let error as NodeError where error.code == .unavailable {
                let name = try await care.patientName(stay)
                gaps.append(localized("\(bed): the medicines of \(name) cannot be read now."))
            }
        }
        return (doses, gaps)
    }

    /// From the kept chart, or else from the records.
    private func round(of stay: CareRecord, _ chart: InpatientChart?) async throws
        -> (lines: [RoundLine], hasHidden: Bool, alerts: OrderAlerts)
    {
        if let chart, let (lines, hasHidden) = try chart.lines(during: stay, care) {
            return (lines, hasHidden && stay.isStay, chart.alerts)
        }
        guard let patient = try await care.patient(of: stay) else { throw CareReader.unreadable }
        let round = try await PatientRound(of: patient, stay: stay, care)
        let orders = round.lines.map(\.order.stored.row)
        if let chart, try chart.hasChecked(orders, reader) {
            return (round.lines, round.hasHidden, chart.alerts)
        }
        let alerts = try await OrderAlerts(of: orders, about: round.subjects, reader.access)
        return (round.lines, round.hasHidden, alerts)
    }

    private func list() async throws -> Response {
        let (doses, gaps) = try await allDoses()
        let ranks = doses.map(\.line.rank)
        let (places, part) = try listPage(
            of: ranks.indices.sorted { ranks[$0] < ranks[$1] }, size: WardPages.rowsMax)
        var rows = [[Cell]]()
        var patients = [Identifier: Inpatient]()
        for dose in places.map({ doses[$0] }) {
            let stay = dose.stay.stored.row.record
            let patient =
                if let known = patients[stay] { known } else { try await inpatient(of: dose.stay) }
            patients[stay] = patient
            rows.append(try row(dose, of: patient))
        }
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
                rows: rows,
                empty: localized("No inpatient has a prescription from this site."))
            html.pager(part, at: "/care/round")
        }
    }

    /// Audits the stay and its Patient.
    private func inpatient(of stay: CareRecord) async throws -> Inpatient {
        try audit(stay.stored)
        let patient = try await care.patient(of: stay)
        return (
            patient?.id ?? stay.patientID ?? "", patient?.nameAndBirth ?? "Patient not available"
        )
    }

    private func audit(_ stored: StoredVersion) throws {
        guard let found = try records.index.found(record: stored.row.record) else { return }
        _ = try reader.authorize(.opening, found)
    }

    /// Audits the prescription, its dispenses and its doses.
    private func row(_ dose: Dose, of patient: Inpatient) throws -> [Cell] {
        let order = dose.line.order
        for stored in [order.stored] + order.dispenses.map(\.stored) { try audit(stored) }
        for recorded in dose.line.doses { _ = try reader.authorize(.opening, recorded.found) }
        let hasAlert = try dose.alerts.hasAlert(order.stored.row.record, for: reader)
        let timing: (status: String, detail: String?) =
            switch order.wait {
            case .override: (localized("Awaits a doctor"), localized("do not give it"))
            case .countersignature: (localized("Awaits a countersignature"), nil)
            case nil: dose.line.timing
            }
        return [
            .text(dose.bed),
            .link(patient.name, "/patients/\(patient.id)"),
            .content { html in
                html.text(order.title + " ")
                if hasAlert { html.status(localized("Severe alert"), isUrgent: true) }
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
            .text(dose.line.given.first.map { Local.minute($0.atMs) } ?? localized("Not yet")),
            .content {
                $0.linkButton(
                    localized("Record", context: "verb"), EntryForm.round.path(patient.id))
            },
        ]
    }
}
