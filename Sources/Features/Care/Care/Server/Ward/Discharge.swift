import CairnKit
import Orders
import Prescriptions

/// The reconciliation of medicines, and the end of a stay.
enum DischargeArea: ClinicArea {
    static let forms: [EntryForm] = [.reconcile]
    static let endpoints: [Endpoint] = Endpoint.form(
        DischargePage.path("{id}"), name: "discharge", permission: clinicians,
        summary: "Ends a stay, reconciles its medicines and stores its letter."
    ) { try await DischargePage($0).dischargePage() }.translated.inEmergencies
}

/// Ends a stay, together with the decisions on its medicines, its letter, and a death.
struct DischargePage: CareHandler {
    let care: CareReader

    static func path(_ stay: String) -> String { "/care/stays/\(stay)" }

    private static var outcomes: [Field.Option] {
        [
            ("home", localized("Went home")), ("other-hcf", localized("To another facility")),
            ("aadvice", localized("Left against advice")), ("exp", localized("Deceased")),
        ]
    }

    /// GET and POST /care/stays/{id}
    func dischargePage() async throws -> Response {
        try requireNoQuery()
        let stay = try await care.read("Encounter", call.resourceID(0))
        guard StatusChange.visit.applies(to: stay), let patient = stay.patientID else {
            throw StatusChange.notOpen
        }
        let chart = try await Chart(care, patient: patient, in: stay)
        let list = try await MedicationList.withDoses(
            of: chart.patient.stored.row.record, in: reader)
        let unresolved = try await UnresolvedWork(of: stay, list, chart)
        let fields = [
            Field("outcome", localized("Outcome"), .radio(Self.outcomes), isRequired: true),
            Field(
                "time", localized("Ended", context: "time"), .dateTime, isRequired: true,
                hint: localized("After a death, enter its time."), initial: "now"),
        ]
        let letterFields = [
            Field("summary", localized("Summary and advice, for the letter"), .lines),
            .sensitivity,
            Field("sensitive", localized("Include the sensitive entries in the letter"), .checkbox),
        ]
        let form = Form(
            localized("Discharge"), action: Self.path(stay.id),
            fields: try chart.reconciliationFields(list) + fields + letterFields,
            button: localized("Discharge"), cancel: "/patients/\(chart.patient.id)"
        ) { html in
            html.element("p", line(stay.visitTitle, LocalTime.words(stay.reading.time.start)))
            unresolved.write(&html)
            chart.doubts.introduction?(&html)
        }
        return try await answer(form: form) { values in
            let entries = try await entries(stay, list, unresolved, chart, values)
            let doubts = chart.doubts
            if let page = await confirmation(
                of: doubts.warnings, form, values, details: doubts.details)
            {
                return page
            }
            let saved = try await save(entries, values, as: reader)
            // The letter of a sensitive stay may be closed to the nurse who ended it.
            let letter = try await care.resolve(saved.first?.row?.reference)
            return .saved(next: letter.map { "/care/documents/\($0.id)" } ?? "/care/ward")
        }
    }

    /// The letter comes first.
    private func entries(
        _ stay: CareRecord, _ list: MedicationList, _ unresolved: UnresolvedWork, _ chart: Chart,
        _ values: FormValues
    ) async throws -> [JSONObject] {
        try await requireSeen(list.current.map(\.stored.row), values)
        let outcome = values["outcome"] ?? ""
        let disposition = JSONObject.coded(
            Systems.hl7("discharge-disposition"), outcome,
            text: inEnglish { Self.outcomes }.label(of: outcome))
        let ending = try care.ending(stay, values).adding([
            "hospitalization": JSONObject(["dischargeDisposition": disposition])
        ])
        var entries = [try stay.changing(ending)]
        var stopping = [Identifier: String]()
        var remarks = unresolved.hasHidden ? [localized("Some medicines are not listed.")] : []
        chart.confirm(unresolved.warnings)
        let isDeath = outcome == "exp"
        if isDeath {
            entries += try death(chart, values)
            for entry in list.current { stopping[entry.stored.row.record] = localized("Deceased") }
        } else {
            chart.confirmIfDeceased()
            for stop in try chart.stops(among: list, values) {
                stopping[stop.entry.stored.row.record] = stop.reason
            }
            if !care.may(CareRoles.doctors) {
                remarks.append(localized("No doctor reconciled the medicines at discharge."))
            }
        }
        let letter = try await letter(stay, chart, values, stopping: stopping, remarks: remarks)
        if !isDeath { entries += try await chart.reconciling(list, values) }
        return [letter] + entries
    }

    /// A death that is on record keeps its time.
    private func death(_ chart: Chart, _ values: FormValues) throws -> [JSONObject] {
        guard Death(of: chart.patient.json) == nil else { return [] }
        if care.may(CareRoles.doctors), let time = try chart.day("time", values) {
            return [chart.recordingDeath(time)]
        }
        guard chart.patient.isDeceased else {
            throw FormError("outcome", localized("A doctor must record the death first."))
        }
        return []
    }

    /// - Parameter remarks: sentences that end it.
    private func letter(
        _ stay: CareRecord, _ chart: Chart, _ values: FormValues, stopping: [Identifier: String],
        remarks: [String]
    ) async throws -> JSONObject {
        var summary = try await VisitSummary(
            of: stay, about: chart.patient, withNotes: false, stopping: stopping, care)
        // Whatever it says, it takes the labels of the stay.
        let own = Set(stay.stored.sidecar.sensitivity.codes)
        let withheld = try await summary.withhold(
            allowing: values["sensitive"] == nil ? own : nil, keepsOwn: false)
        chart.confirm(withheld.map { localized("Not in the letter: \($0).") })
        var classes = own.union(values.list("sensitivity"))
        for told in summary.sections.flatMap(\.lines) {
            classes.formUnion(try await told.classes(in: records))
        }
        let facts: [(name: String, value: String?)] = [
            (localized("Admitted"), LocalTime.words(stay.reading.time.start)),
            (localized("Ended", context: "time"), LocalTime.words(values["time"])),
            (localized("Outcome"), Self.outcomes.label(of: values["outcome"])),
            (localized("Responsible clinician"), stay.clinician?.display),
            (localized("Reason"), try care.mayPassOn(stay.stored) ? stay.reading.finding : nil),
        ]
        let head = facts.compactMap { fact in fact.value.map { "\(fact.name): \($0)" } }
        let foot = remarks + summary.gaps + [Essentials.scope]
        var parts = [head.joined(separator: "\n")] + values.list("summary")
        parts += summary.sections.filter { !$0.isEmpty }.map(\.text)
        parts.append(foot.joined(separator: " "))
        let code = "18842-5"
        let note = try chart.note(
            parts.joined(separator: "\n\n"), code: code, type: EntryForm.noteTypes.label(of: code),
            FormValues(["sensitivity": Array(classes), "time": [care.now]]))
        let identifier = JSONObject.identifier(VisitSummary.letterSystem, stay.id)
        return .creating("DocumentReference", note.adding(["identifier": [identifier]]))
    }
}
