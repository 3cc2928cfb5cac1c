import CairnKit
import Prescriptions

/// Serves /care/round: the doses of all inpatients, the most urgent first.
struct WardRound: CareHandler {
    let care: CareReader

    /// One row: a prescription, a medicine that lacks one, or else the unreviewed home medicines.
    private struct Job {
        let bed: String
        let stay: CareRecord
        let dose: (line: RoundLine, alerts: OrderAlerts)?
        var unprescribed: MedicationEntry?

        /// A review comes after the doses that are due.
        var rank: (Regimen.Standing.State, Int64) { dose?.line.rank ?? (.unscheduled, .min) }
    }

    /// What all lines of a stay say of its patient.
    private typealias Inpatient = (id: String, name: String)

    func roundPage() async throws -> Response {
        try parameters.requireOnly(["page"])
        return try await WardRound(care: care.forRound()).list()
    }

    /// The lines of all inpatients, and what they leave out. Only the named patients are audited.
    private func allJobs() async throws -> (jobs: [Job], gaps: [String]) {
        let charts = try await care.service.doses.charts()
        var jobs = [Job]()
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
                let chart = charts[stay.stored.row.record]
                let round = try await round(of: stay, chart)
                jobs += round.lines.map { Job(bed: bed, stay: stay, dose: ($0, round.alerts)) }
                jobs += round.unprescribed.map {
                    Job(bed: bed, stay: stay, dose: nil, unprescribed: $0)
                }
                if try await awaitsReconciliation(stay, chart) {
                    jobs.append(Job(bed: bed, stay: stay, dose: nil))
                }
                guard round.hasHidden else { continue }
                gaps.append(
                    "\(bed), \(try await care.patientName(stay)): \(PatientRound.hiddenNotice)")
            } catch let error as NodeError where error.code == .unavailable {
                let name = try await care.patientName(stay)
                gaps.append(localized("\(bed): the medicines of \(name) cannot be read now."))
            }
        }
        return (jobs, gaps)
    }

    private func awaitsReconciliation(_ stay: CareRecord, _ chart: InpatientChart?) async throws
        -> Bool
    {
        if let chart { return chart.awaitsReconciliation }
        return try await WardStay(stay.stored, records).awaitsReconciliation(records.index)
    }

    /// From the kept chart, or else from the records.
    private func round(of stay: CareRecord, _ chart: InpatientChart?) async throws
        -> (
            lines: [RoundLine], hasHidden: Bool, alerts: OrderAlerts,
            unprescribed: [MedicationEntry]
        )
    {
        if let chart, let (lines, hasHidden) = try chart.lines(for: reader, nowMs: nowMs) {
            return (lines, hasHidden, chart.alerts, chart.unprescribed)
        }
        guard let patient = try await care.patient(of: stay) else { throw CareReader.unreadable }
        let round = try await PatientRound(of: patient.stored.row.record, stay: stay.stored, reader)
        let orders = round.lines.filter(\.order.state.isCurrent).map(\.order.stored.row)
        if let chart, try chart.hasChecked(orders, reader) {
            return (round.lines, round.hasHidden, chart.alerts, round.unprescribed)
        }
        let alerts = try await OrderAlerts(of: orders, about: round.subjects, reader.access)
        return (round.lines, round.hasHidden, alerts, round.unprescribed)
    }

    private func list() async throws -> Response {
        let (jobs, gaps) = try await allJobs()
        let ranks = jobs.map(\.rank)
        let (places, part) = try listPage(
            of: ranks.indices.sorted { ranks[$0] < ranks[$1] }, size: WardPages.rowsMax)
        var rows = [[Cell]]()
        var patients = [Identifier: Inpatient]()
        for job in places.map({ jobs[$0] }) {
            let stay = job.stay.stored.row.record
            let patient =
                if let known = patients[stay] { known } else { try await inpatient(of: job.stay) }
            patients[stay] = patient
            let whose: [Cell] = [.text(job.bed), .link(patient.name, "/patients/\(patient.id)")]
            let what = try job.dose.map { try cells(of: $0.line, $0.alerts, patient: patient.id) }
            if let entry = job.unprescribed { try audit(entry.stored) }
            rows.append(whose + (what ?? reviewCells(job.unprescribed, patient: patient.id)))
        }
        let lines = jobs.compactMap { $0.dose?.line }
        let due = lines.count { $0.state == .due }
        let late = lines.count { $0.state == .late }
        let omitted = lines.map(\.omitted.count).reduce(0, +)
        let lead = localized("Due: \(due). Late: \(late). Omitted: \(omitted).")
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

    private func reviewCells(_ entry: MedicationEntry?, patient: String) -> [Cell] {
        let status = entry == nil ? localized("Not reviewed") : PatientRound.unprescribedNotice
        let path =
            entry == nil ? EntryForm.reconcile.path(patient) : MedicationPage.medicinesPath(patient)
        return [
            .text(entry?.title ?? localized("Home medicines")), .status(status), .text(nil),
            .content { $0.linkButton(localized("Review", context: "verb"), path) },
        ]
    }

    /// Audits the prescription, its dispenses and the doses that it shows.
    private func cells(of item: RoundLine, _ alerts: OrderAlerts, patient: String) throws -> [Cell]
    {
        let order = item.order
        for stored in [order.stored] + order.dispenses.map(\.stored) { try audit(stored) }
        for entry in item.held { try audit(entry.stored) }
        for recorded in item.shownDoses { _ = try reader.authorize(.opening, recorded.found) }
        let hasAlert = try alerts.hasAlert(order.stored.row.record, for: reader)
        let timing: (status: String, detail: String?) =
            switch order.wait {
            case .override: (localized("Awaits a doctor"), localized("do not give it"))
            case .countersignature: (localized("Awaits a countersignature"), nil)
            case nil: item.timing
            }
        let directions = item.directions(atMs: nowMs)
        let omission = item.omission
        let mayDecide = omission != nil && care.may(CareRoles.doctors)
        let last = item.lastGiven.map { line(Local.minute($0.atMs), item.otherName(of: $0)) }
        return [
            .content { html in
                html.text(order.title + " ")
                if hasAlert { html.status(localized("Severe alert"), isUrgent: true) }
                html.paragraph(directions ?? "", style: "source")
                for hold in item.holds { html.paragraph(hold, style: "alert") }
            },
            .content { html in
                html.status(timing.status, isUrgent: item.state == .late || order.wait != nil)
                if let omission {
                    html.text(" ")
                    html.status(omission.summary, isUrgent: true)
                }
                if let detail = timing.detail { html.paragraph(detail, style: "source") }
            },
            .text(last ?? localized("Not yet")),
            .content { html in
                html.linkButton(localized("Record", context: "verb"), EntryForm.round.path(patient))
                guard mayDecide else { return }
                html.text(" ")
                html.linkButton(localized("Decide"), EntryForm.omitted.path(patient))
            },
        ]
    }
}
