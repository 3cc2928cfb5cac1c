import CairnKit

/// Presents a patient's visits, past or open, each with the records that were written during it.
struct VisitPage: CareHandler {
    let care: CareReader

    private static let visitsMax = 20

    func layout(for patient: CareRecord) async throws -> ChartLayout {
        var layout = ChartLayout()
        guard care.may(CareRoles.clinicians) else { return layout }
        let (shown, visitsPage) = try listPage(
            of: allVisits(of: patient), "visits", size: Self.visitsMax)
        let visits = try await reader.readable(
            shown.filter { try reader.authorize(.opening, $0) }.map(\.row))
        let empty = reader.nothing(of: "Encounter")
        let items = try visits.versions.map { try CareRecord($0, for: reader) }.map { visit in
            WorkItem(
                visit.summary, path: visit.visitPath + "/summary",
                detail: line(visit.reading.finding, visit.clinician?.display),
                badge: visit.reading.state == "finished"
                    ? nil : visit.reading.state.map { translatedTerm($0.replacing("-", with: " ")) }
            )
        }
        layout.tabs = [
            Tab("visits", localized("Visits")) { html in
                html.worklist(items, empty: empty)
                if visits.unread > 0 {
                    html.paragraph(
                        localized("Some records cannot be read at the moment."), style: "alert")
                }
                html.pager(visitsPage, at: "/patients/\(patient.id)")
            }
        ]
        layout.sidePanels = try await [
            ConsultationHandler(care: care).consultationPanel(for: patient)
        ].compactMap(\.self)
        return layout
    }

    /// Her visits and stays, planned and cancelled ones too, the newest first. None is opened.
    private func allVisits(of patient: CareRecord) throws -> [FoundRecord] {
        let person = try reader.combined(patient.stored.row.record)
        let mistakes = IndexQuery(
            type: "Encounter",
            clauses: [.subject(anyOf: person.subjects), .status([RecordStatus.enteredInError])],
            limit: .max)
        let withdrawn = Set(try records.index.rows(mistakes, in: .whole).map(\.row.record))
        let visits = try reader.list("Encounter", of: person).filter {
            !withdrawn.contains($0.row.record)
        }
        return visits.sorted { $0.data.dataMs < $1.data.dataMs }.reversed()
    }

    /// GET /care/visits/{id}/summary
    func visitPage() async throws -> Response {
        try requireNoQuery()
        let visit = try await care.read("Encounter", call.resourceID(0))
        guard let patient = try await care.patient(of: visit) else {
            throw NodeError(.notFound, "this visit has no patient whom you may read")
        }
        let local = try await care.localPatient(for: patient)
        var summary = try await VisitSummary(of: visit, about: patient, withNotes: true, care)
        let withheld = try await summary.withhold(allowing: [], keepsOwn: true)
        let isSensitive =
            visit.isSensitive
            || summary.sections.contains { $0.lines.contains(where: Self.isSensitive) }
        let sections = try summary.sections.filter { !$0.isEmpty }.map { try section($0) }
        let gaps = summary.gaps
        let facts = [
            (localized("Started"), LocalTime.words(visit.reading.time.start)),
            (localized("Ended", context: "time"), LocalTime.words(visit.reading.time.end)),
            (localized("Responsible clinician"), visit.clinician?.display),
        ]
        let reason = try await PatientQueue(care: care).reason(for: visit)
        let isWithheld = try reader.hidesReasons(of: visit.stored)
        let sheet = try await Letters(care: care).letter(
            localized("Visit summary"), about: visit, facts
        ) { html in
            html.facts(
                [(localized("Reason"), reason)], style: isSensitive ? "facts sensitive" : "facts")
            if isWithheld {
                html.paragraph(
                    localized("You may not read all records of this visit."), style: "alert")
            }
            for write in sections { write(&html) }
            html.paragraph((gaps + [Essentials.scope]).joined(separator: " "), style: "quiet")
        }
        let paper = try prescriptionsPath(of: visit)
        return await page(title: visit.shownTitle) { html in
            nextSteps(for: local, paper: paper, isSensitive: isSensitive, &html)
            Essentials.write(withheld: withheld, gaps: gaps, &html)
            sheet(&html)
        }
    }

    private static func isSensitive(_ line: SummaryLine) -> Bool {
        line.sources.contains { !$0.sidecar.sensitivity.isEmpty }
    }

    /// The sheet of a visit's prescriptions, if the caller may print any.
    private func prescriptionsPath(of visit: CareRecord) throws -> String? {
        guard care.may(CareRoles.doctors), !visit.isCopy else { return nil }
        let row = visit.stored.row
        let subjects = try records.index.subjects(of: row).compactMap(\.self)
        let clauses: [IndexClause] = [.inVisit(row), .subject(anyOf: subjects), CopyMark.absent]
        let first = try reader.find("MedicationRequest", clauses, limit: 1).first
        return first.map { "/prescriptions/\($0.row.fhirID)/sheet" }
    }

    private func nextSteps(
        for patient: CareRecord?, paper: String?, isSensitive: Bool, _ html: inout HTML
    ) {
        html.element("div", [("class", "buttons")]) { html in
            html.linkButton(localized("Next patient"), "/home", isPrimary: true)
            if let paper { html.linkButton(localized("Print prescriptions"), paper) }
            for form in [EntryForm.sickNote, .appointment, .referral] where care.may(form.roles) {
                if let patient {
                    html.linkButton(localized(key: form.label), form.path(patient.id))
                }
            }
            html.printButton(localized("Print"))
            guard isSensitive else { return }
            html.element("label", [("class", "option")]) { html in
                html.void("input", [("type", "checkbox"), ("id", "print-sensitive")])
                html.text(localized("Also print the sensitive entries"))
            }
        }
    }

    private func section(_ section: SummarySection) throws -> PageSection {
        let entries = try section.lines.map { try entry($0) }
        // Paper must not seem to list all of her medicines.
        let hidesMedicine = section.lines.contains {
            MedicationList.types.contains($0.stored.row.type) && Self.isSensitive($0)
        }
        return { html in
            html.element("section") { html in
                html.element("h3", section.title)
                for write in entries { write(&html) }
                for note in section.notes { html.paragraph(note, style: "entry remark") }
                guard hidesMedicine else { return }
                html.paragraph(
                    localized("Some are withheld. Ask the patient."), style: "entry remark instead")
            }
        }
    }

    private func entry(_ told: SummaryLine) throws -> PageSection {
        let record = try CareRecord(told.stored)
        var path = "\(record.chartPath ?? "")#\(record.reference)"
        if record.type == "MedicationRequest", !record.isCopy, care.may(CareRoles.doctors),
            record.json["dispenseRequest"]?["quantity"] != nil
        {
            path = "/prescriptions/\(record.id)"
        }
        // A discharge letter would repeat the whole summary.
        let isLetter = record.json.identifiers.contains { $0.system == VisitSummary.letterSystem }
        if isLetter { path = "/care/documents/\(record.id)" }
        return { [path] html in
            html.element("div", [("class", Self.isSensitive(told) ? "entry sensitive" : "entry")]) {
                html in
                html.link(told.title, path)
                html.element("span", told.detail)
                for note in isLetter ? [] : record.notes {
                    html.paragraph(note, style: "typed note")
                }
            }
        }
    }
}
