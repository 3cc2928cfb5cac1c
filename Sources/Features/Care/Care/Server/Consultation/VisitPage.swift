import CairnKit

/// Presents a patient's visits, past or open, each with the records that were written during it.
struct VisitPage: CareHandler {
    let care: CareReader

    private static let visitsMax = 20

    private static var visitParts: [(type: String, title: String)] {
        [
            ("Observation", localized("Vital signs and results")),
            ("DiagnosticReport", localized("Reports")),
            ("DocumentReference", localized("Notes")),
            ("Condition", localized("Diagnoses")),
            ("MedicationRequest", localized("Prescriptions")),
            ("ServiceRequest", localized("Orders and referrals")),
            ("Procedure", localized("Procedures")),
        ]
    }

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
        var parts = [(title: String, lines: [PageSection])]()
        var list = [MedicationEntry]()
        var ids = [visit.patientID]
        var local = CareRecord?.none
        var essentials: Essentials?
        var isSensitive = visit.isSensitive
        if let patient = try await care.patient(of: visit) {
            let all = try await MedicationList(
                of: patient.stored.row.record, in: reader, withPast: true)
            list = all.current + all.past
            ids = try reader.combined(patient.stored.row.record).ids
            local = try await care.localPatient(for: patient)
            essentials = try await Essentials(of: patient, care)
        }
        for (type, title) in Self.visitParts {
            var found = try await care.search(
                type, [("encounter", visit.reference)], atMost: CareReader.listMax)
            let isCut = found.count == CareReader.listMax
            for diagnosis in type == "Condition" ? visit.json.items("diagnosis") : [] {
                guard let known = try await care.resolve(diagnosis.reference("condition")?.literal),
                    !found.contains(where: { $0.id == known.id })
                else { continue }
                found.append(known)
            }
            found.removeAll { !$0.json.counts && !isProhibition($0) || !ids.contains($0.patientID) }
            if type == "DiagnosticReport" { found.removeAll { !$0.json.statesFinding } }
            if found.contains(where: \.isSensitive) { isSensitive = true }
            var lines = found.map { entry($0, list) }
            if isCut {
                lines.append { $0.paragraph(localized("The timeline has more."), style: "alert") }
            }
            if !lines.isEmpty { parts.append((title, lines)) }
        }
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
            for part in parts {
                html.element("section") { html in
                    html.element("h3", part.title)
                    for write in part.lines { write(&html) }
                }
            }
            essentials?.write(&html)
        }
        return await page(title: visit.shownTitle) { html in
            nextSteps(for: local, isSensitive: isSensitive, &html)
            essentials?.writeMissing(&html)
            sheet(&html)
        }
    }

    private func isProhibition(_ record: CareRecord) -> Bool {
        record.json.isNegated && RecordStatus.openOrder.contains(record.reading.state ?? "")
    }

    private func nextSteps(for patient: CareRecord?, isSensitive: Bool, _ html: inout HTML) {
        html.element("div", [("class", "buttons")]) { html in
            html.linkButton(localized("Next patient"), "/home", isPrimary: true)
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

    private func entry(_ record: CareRecord, _ medicines: [MedicationEntry]) -> PageSection {
        var title = record.reading.shownTitle
        var path = "\(record.chartPath ?? "")#\(record.reference)"
        var detail = record.reading.ending(nowMs: nowMs).map(translated)
        switch record.type {
        case "Observation", "DiagnosticReport":
            detail = line(
                record.reading.finding.map(QuantityView.plain),
                record.reading.state == "final" ? nil : record.reading.state.map(translatedTerm))
        case "Condition": title = record.reading.diagnosisTitle
        case "DocumentReference":
            detail = line(detail, record.json.references("author").first?.display)
        case "MedicationRequest":
            let entry = medicines.first { $0.stored.row.record == record.stored.row.record }
            title = entry?.title ?? title
            detail = entry?.detail ?? record.reading.state.map(translatedTerm)
            if !record.isCopy, care.may(CareRoles.doctors),
                record.json["dispenseRequest"]?["quantity"] != nil
            {
                path = "/prescriptions/\(record.id)"
            }
        default: break
        }
        return { html in
            html.element("div", [("class", record.isSensitive ? "entry sensitive" : "entry")]) {
                html in
                html.link(title, path)
                html.element("span", detail ?? "")
                for note in record.notes { html.paragraph(note, style: "typed note") }
            }
        }
    }
}
