import CairnKit

/// A form that adds records to a patient's chart.
struct EntryForm: Sendable {
    /// The last segment of its path.
    let name: String
    /// The label of the form's button on the patient's page.
    let label: String
    let title: String
    var button = translatable("Save")
    var hint: String?
    let roles: Set<Role>
    /// The query parameters that it takes.
    var query: Set<String> = []
    /// Whether it leads back to the medication list instead of the chart.
    var returnsToMedicines = false
    /// Whether the form occupies a time slot, a bed or the patient's one open visit.
    var isDeskWork = false
    /// The path to show after saving, given the first record written. If `nil`, the form leads
    /// back.
    var next: (@Sendable (VersionRow) -> String)?
    let fields: @Sendable (Chart) async throws -> [Field]
    /// The entries of the transaction, for values that each field accepts.
    let entries: @Sendable (Chart, FormValues) async throws -> [JSONObject]

    /// In the order of their buttons.
    static let all: [EntryForm] =
        CareFeature.areas.flatMap { $0.forms } + [
            vitals, score, problem, allergy, plan, document, referral, opinion, medicine,
            stop, hold, resume, vaccination, death, details, sickNote,
        ]

    static let deskTurn = "desk"

    /// The forms, besides the desk's, that act in the present whatever visit is open.
    private static let undated = [
        "death", "details", "hold", "invoice", "omitted", "reconcile", "resume", "round", "stop",
    ]

    /// Whether its entries take the time of the open visit.
    var isDated: Bool { !isDeskWork && !Self.undated.contains(name) }

    func path(_ patient: String) -> String { "/care/patients/\(patient)/\(name)" }

    var endpoints: [Endpoint] {
        Endpoint.form(
            path("{id}"), name: "\(name)Form", permission: .roles(roles), summary: "\(title)."
        ) { try await answer(CareReader($0)) }.translated
    }

    private func answer(_ handler: CareReader) async throws -> Response {
        var handler = handler
        let call = handler.call
        try handler.parameters.requireOnly(query)
        // A treatment begins with these, for a patient whom the caller does not treat yet.
        if ["appointment", "visit"].contains(name) { handler.reader = handler.reader.forFinding() }
        let chart = try await Chart(handler, patient: try call.resourceID(0))
        if name == Self.allergy.name, let id = try call.parameters().first?.value {
            return try await chart.allergyCheckPage(id)
        }
        let back =
            returnsToMedicines
            ? MedicationPage.medicinesPath(chart.patient.id) : "/patients/\(chart.patient.id)"
        let visit = ["appointment", "move", "details"].contains(name) ? nil : chart.visit
        let own = try await fields(chart)
        let form = Form(
            localized(key: title),
            action: path(chart.patient.id) + (call.query.map { "?\($0)" } ?? ""),
            fields: isDated ? chart.visitTime.asking(before: own) : own,
            button: localized(key: button), cancel: back
        ) { html in
            html.styleSheet("care.css")
            if let visit {
                html.paragraph(localized("Open visit: \(visit.summary)"), style: "quiet")
            }
            if let hint { html.paragraph(localized(key: hint), style: "quiet") }
            chart.doubts.introduction?(&html)
        }
        return try await handler.answer(form: form) { [handler] values in
            let turn = await handler.service.turns.take([
                isDeskWork ? Self.deskTurn : chart.patient.reference
            ])
            defer { turn.end() }
            var chart = isDeskWork ? try await Chart(handler, patient: chart.patient.id) : chart
            var entered = values.values
            if isDated {
                chart = try chart.dated(by: values)
                entered["time"] = [values["time"] ?? chart.time.text]
            }
            let entries = try await entries(chart, FormValues(entered))
            let warnings = chart.doubts.warnings
            let details = chart.doubts.details
            if let page = await handler.confirmation(of: warnings, form, values, details: details) {
                return page
            }
            let saved = try await handler.save(entries, values, as: handler.reader)
            if let next, let row = saved.first?.row { return .saved(next: next(row)) }
            if saved.first?.row?.type == "Appointment", call.query != nil,
                let day = LocalTime(values["time"])?.day
            {
                return .saved(next: "/care/schedule?day=\(day)")
            }
            if name == Self.medicine.name, let row = saved.first?.row {
                return .saved(next: "\(back)?check=\(row.fhirID)")
            }
            if name == Self.allergy.name, let row = saved.first?.row {
                return .saved(next: try await chart.allergyCheckPath(row.fhirID) ?? back)
            }
            let request = saved.compactMap(\.row).first { $0.type == "ServiceRequest" }
            return .saved(next: request.map { "/care/requests/\($0.fhirID)" } ?? back)
        }
    }
}

/// One of this member's patients, with the context that every new chart entry refers to.
struct Chart {
    let handler: CareReader
    let patient: CareRecord
    var visit: CareRecord?
    let visitTime: VisitTime
    /// The clinical time of new entries.
    private(set) var time: EntryTime
    let author: JSONObject
    let doubts = Doubts()

    final class Doubts {
        var warnings: [String] = []
        var details: PageSection?
        var introduction: PageSection?
    }

    /// - Parameter chosen: a visit to use instead of the open one.
    init(_ handler: CareReader, patient id: String, in chosen: CareRecord? = nil) async throws {
        self.handler = handler
        let named = try await handler.read("Patient", id)
        // A stay or an appointment may still name a merged duplicate.
        patient = named.isCopy ? named : try await handler.localPatient(for: named) ?? named
        // A copy is destroyed when its share ends, and would leave the entries without a patient.
        guard !patient.isCopy else {
            throw NodeError(
                .conflict, "this patient record belongs to another member",
                hint: "open the patient's page and register them here first")
        }
        guard !patient.isReplaced else {
            throw NodeError(
                .conflict, "this patient record was replaced by another",
                hint: "open the patient's page and follow the link to the current record")
        }
        let visit = chosen == nil ? try await handler.openVisit(of: patient) : chosen
        self.visit = visit
        visitTime = try VisitTime(visit?.stored, handler.records.index, nowMs: handler.nowMs)
        time = visitTime.present
        author = try await handler.author()
    }

    /// The chart with the time and the visit that a form's entries belong to.
    func dated(by values: FormValues) throws -> Chart {
        var chart = self
        chart.time = try visitTime.entryTime(values)
        if chart.time.visit == nil { chart.visit = nil }
        return chart
    }

    /// Delays saving the entries until the user has confirmed these warnings.
    ///
    /// - Parameter details: shown in place of the warnings' text.
    func confirm(_ warnings: [String], details: PageSection? = nil) {
        doubts.warnings += warnings
        doubts.details = details
    }

    /// Shows something above the form's fields.
    func introduce(_ section: @escaping PageSection) { doubts.introduction = section }

    /// The value of a date field that must lie between the patient's birth and today.
    func day(_ name: String, _ values: FormValues) throws -> String? {
        guard let day = try handler.past(name, values) else { return nil }
        guard day >= patient.json["birthDate"]?.string ?? "" else {
            throw FormError(name, localized("This must not be before the patient's birth."))
        }
        return day
    }

    var subject: JSONObject { .reference(patient.reference, display: patient.name) }

    var encounter: JSONObject? { visit.map { .reference($0.reference, display: $0.reading.title) } }

    /// The entry that creates a resource about the patient in the open visit.
    func creating(_ type: String, _ members: KeyValuePairs<String, (any JSONWritable)?>)
        -> JSONObject
    {
        .creating(type, JSONObject(members).adding(["subject": subject, "encounter": encounter]))
    }
}

extension CareRecord {
    /// Whether a Patient was merged into another.
    var isReplaced: Bool { json.isReplaced }

    /// A visit without a type is named by its class.
    var shownTitle: String {
        let kind = type == "Encounter" ? Visit.classes.label(of: reading.title) : nil
        return translatedTerm(kind ?? reading.title)
    }

    /// Title and time.
    var summary: String { line(shownTitle, LocalTime.words(reading.time.start)) }
}

extension Field {
    /// When something happened.
    static func time(_ label: String) -> Field {
        Field("time", label, .dateTime, isRequired: true, initial: "now")
    }
}

extension FormValues {
    /// The `meta` that `Field.sensitivity` asks for.
    var meta: JSONObject { .labels(list("sensitivity")) }
}
