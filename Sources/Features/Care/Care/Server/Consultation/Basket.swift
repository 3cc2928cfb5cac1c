import CairnKit
import Orders
import Prescriptions
import Terminology

/// A consultation's entries, checked against the chart and against each other.
///
/// Each prescription has its own signature, and so its own transaction. Every record carries a key
/// of its form and row, so that signing again after a failure saves only what is missing. The keys
/// of one form begin alike, which tells a second tab that its draft was signed.
struct Basket {
    private static let keySystem = "urn:cairn:consultation-entry"
    /// Hex digits for the form in a key, and as many for the row.
    private static let keyPartCount = 32
    private static let types = [
        "Condition", "DocumentReference", "MedicationRequest", "ServiceRequest",
    ]

    private let chart: Chart
    private let scope: CareRecord
    private let hasDied: Bool
    private let typed: FormValues
    /// Whether it adds entries, although its form was signed with others that these may repeat.
    private var mayRepeat = false
    /// The note and the new diagnoses.
    private var resources: [JSONView] = []
    /// Diagnoses that are on the problem list already.
    private var problems: [CareRecord] = []
    private var prescriptions: [(prefix: String, item: BasketPrescription)] = []
    private var orders: [(prefix: String, item: BasketOrder)] = []
    private var saved: [String] = []
    /// The rows of the prescriptions among `saved`.
    private var savedMedicines: [FormValues] = []
    /// The sensitivity classes of all entries.
    private var classes: Set<String> = []

    private var handler: CareReader { chart.handler }

    /// - Parameter typed: `values` without the answers to a review.
    init(_ values: FormValues, typed: FormValues, _ panel: ConsultationPanel) async throws {
        chart = try panel.chart.dated(by: values)
        scope = panel.scope
        hasDied = try await PatientBanner(
            panel.chart.patient.stored, missing: [], panel.chart.handler.reader
        ).hasDied
        self.typed = typed
        guard chart.visit?.reading.mistake == nil, chart.visit?.reading.state != "cancelled" else {
            throw FormError(
                nil, localized("This visit was withdrawn. Copy your text, and check the patient."))
        }
        for kind in ConsultationPanel.Kind.allCases {
            for prefix in kind.prefixes where !typed.within(prefix).values.isEmpty {
                var row = values.within(prefix).values
                row["prescriber"] = typed.values["prescriber"]
                do { try await add(kind, FormValues(row), prefix) } catch let error as FormError {
                    throw error.prefixed(prefix)
                }
            }
        }
        try addNote()
        guard
            resources.count + problems.count + prescriptions.count + orders.count + saved.count > 0
        else {
            throw FormError(nil, localized("Enter at least one value."))
        }
        mayRepeat =
            try resources.count + prescriptions.count + orders.count > 0
            && Self.signedCount(of: typed, in: panel.scope, handler.records.index) > saved.count
    }

    /// The number of records that were signed from a form, in any tab.
    static func signedCount(of form: FormValues, in scope: CareRecord, _ index: RecordIndex) throws
        -> Int
    {
        guard form.idempotencyKey != nil else { return 0 }
        let clause = IndexClause.token(
            parameter: "identifier", anyOf: [.prefix(formKey(of: form, in: scope))])
        return try types.flatMap {
            try index.rows(IndexQuery(type: $0, clauses: [clause], limit: .max), in: .whole)
        }.count
    }

    private static func formKey(of form: FormValues, in scope: CareRecord) -> String {
        keyPart([scope.id, form.idempotencyKey ?? ""])
    }

    private static func keyPart(_ texts: [String]) -> String {
        String(Digest.sha256(Array("\(texts)".utf8)).description.prefix(keyPartCount))
    }

    /// The note describes the other entries, so it gets their sensitivity labels.
    private mutating func addNote() throws {
        classes.formUnion(
            typed.list("sensitivity").map { $0.lowercased() }
                + problems.flatMap(\.stored.sidecar.sensitivity.codes))
        let tests = try orders.map { try JSONObject(["code": $0.item.code]).parsed() }
        for entry in resources + prescriptions.map(\.item.resource) + tests {
            classes.formUnion(SensitivityLabel(of: entry, by: handler.records.sensitivity).codes)
        }
        var details = typed.within("note.").values
        guard let text = typed["note"] else {
            guard details.isEmpty else { throw FormError("note", localized("Fill in this field.")) }
            return
        }
        guard try !skips("DocumentReference", "note", localized("Note")) else { return }
        details["sensitivity"] = Array(classes)
        let note: JSONObject
        do { note = try chart.clinicalNote(text, FormValues(details)) } catch let error as FormError
        {
            throw error.prefixed("note.")
        }
        resources.append(
            try JSONObject.resource(
                "DocumentReference", note.adding(["identifier": identifier("note")])
            ).parsed())
    }

    private mutating func add(_ kind: ConsultationPanel.Kind, _ row: FormValues, _ prefix: String)
        async throws
    {
        switch kind {
        case .diagnosis:
            guard try !skips("Condition", prefix, row["problem"]) else { return }
            try await addDiagnosis(row, prefix)
        case .medicine:
            guard try !skips("MedicationRequest", prefix, row["medication"]) else {
                return savedMedicines.append(row)
            }
            let earlier =
                resources.filter { $0.resourceType == "Condition" }
                + prescriptions.map(\.item.resource)
            prescriptions.append(
                (
                    prefix,
                    try await BasketPrescription(
                        row, for: chart.patient.stored, at: chart.time, adding: elements(prefix),
                        after: earlier, handler.context)
                ))
        case .test:
            guard try !skips("ServiceRequest", prefix, row["test"]) else { return }
            let order = try await BasketOrder(row, for: chart.patient.stored.row, handler.context)
            guard !orders.contains(where: { $0.item.name == order.name }) else {
                throw FormError("test", localized("This is entered twice."))
            }
            orders.append((prefix, order))
        }
    }

    private mutating func addDiagnosis(_ row: FormValues, _ prefix: String) async throws {
        guard
            let code = try handler.node.terms.term("problem", .diagnosis, in: row)?.concept.parsed()
        else {
            throw FormError("problem", localized("Fill in this field."))
        }
        guard !resources.contains(where: { $0["code"]?.concept == code.concept }) else {
            throw FormError("problem", localized("This is entered twice."))
        }
        let certainty = row["provisional"] == nil ? "confirmed" : "provisional"
        let known = try await chart.active("Condition").first {
            $0.names(code) && $0.json["verificationStatus"]?.code ?? "confirmed" == certainty
        }
        if let known { return problems.append(known) }
        let category = chart.visit == nil ? "problem-list-item" : "encounter-diagnosis"
        let condition = elements(prefix).adding([
            "clinicalStatus": JSONObject.hl7("condition-clinical", "active"),
            "verificationStatus": JSONObject.hl7("condition-ver-status", certainty),
            "category": [JSONObject.hl7("condition-category", category)], "code": code,
            "subject": chart.subject,
            "recordedDate": chart.time.text, "recorder": chart.author,
        ])
        resources.append(try JSONObject.resource("Condition", condition).parsed())
    }

    private func key(_ prefix: String) -> String {
        let parts = typed.within(prefix).values.sorted { $0.key < $1.key }.flatMap {
            [$0.key] + $0.value
        }
        let all = [scope.id, typed.idempotencyKey ?? "", prefix] + parts
        return Self.formKey(of: typed, in: scope) + Self.keyPart(all)
    }

    private func identifier(_ prefix: String) -> [JSONObject] {
        [.identifier(Self.keySystem, key(prefix))]
    }

    private func elements(_ prefix: String) -> JSONObject {
        JSONObject([
            "meta": typed.meta, "identifier": identifier(prefix),
            "encounter": chart.time.encounter,
        ])
    }

    private mutating func skips(_ type: String, _ prefix: String, _ name: String?) throws -> Bool {
        let clause = IndexClause.token(
            parameter: "identifier", anyOf: [.exact(system: Self.keySystem, code: key(prefix))])
        let query = IndexQuery(type: type, clauses: [clause], limit: 1)
        guard let found = try handler.records.index.rows(query, in: .whole).first else {
            return false
        }
        saved.append(name ?? "")
        classes.formUnion(found.data.sensitivity.codes)
        return true
    }

    /// Stands for everything that was typed, and for the visit that it is saved with.
    var digest: String { key("") + (chart.visit?.id ?? "") }
    var isSignable: Bool { prescriptions.allSatisfy(\.item.isSignable) }
    var errors: [FormError] {
        prescriptions.flatMap { prefix, item in item.errors.map { $0.prefixed(prefix) } }
    }

    private var lastFields: [Field] {
        var fields = [Field("reviewed", "", .hidden, initial: digest)]
        if hasDied {
            fields.append(
                Field(
                    "confirmed", localized("\(chart.patient.name) has died. Check the patient."),
                    .checkbox, isRequired: true))
        }
        if mayRepeat {
            let label = localized(
                "This draft was already signed. Check the chart. Save these entries as well.")
            fields.append(Field("again", label, .checkbox, isRequired: true))
        }
        guard mayClose else { return fields }
        // Prescribing during a colleague's visit must not end it unnoticed.
        let responsible = try? handler.staff.person(chart.visit?.clinician)
        let initial = responsible ?? handler.caller.person == handler.caller.person ? "yes" : ""
        return fields + [Field("close", localized("Close visit"), .checkbox, initial: initial)]
    }

    private var mayClose: Bool {
        guard let visit = chart.visit, handler.may(CareRoles.doctors) else { return false }
        return !visit.isStay && StatusChange.visit.applies(to: visit)
    }

    private var items: [(write: PageSection, fields: [Field])] {
        prescriptions.map { prefix, item in
            (item.write, item.signingFields.map { $0.prefixed(prefix) })
        }
            + orders.map { prefix, item in
                (item.write, item.signingFields.map { $0.prefixed(prefix) })
            }
    }

    /// What the review adds to the form.
    var fields: [Field] { items.flatMap(\.fields) + lastFields }

    func write(_ html: inout HTML, _ write: (Field, inout HTML) -> Void) {
        for name in saved {
            html.paragraph(localized("Already saved: \(name)"), style: "site-notice")
        }
        let details = typed.within("note.")
        if chart.visitTime.past != nil {
            html.paragraph(
                localized("These entries are dated \(Local.date(chart.time.text))."),
                style: "site-notice")
        }
        html.facts([
            (Field.sensitivity.label, Set(classes.map(Self.name)).sorted().joined(separator: ", ")),
            (localized("Type"), EntryForm.noteTypes.shown.label(of: details["type"])),
            (localized("Title"), details["title"]),
            (localized("Date"), LocalTime.words(details["time"])),
        ])
        if let note = typed["note"] { html.paragraph(note, style: "typed note") }
        for condition in resources.filter({ $0.resourceType == "Condition" }) + problems.map(\.json)
        {
            html.element(
                "h3",
                line(
                    Reading(resource: condition).diagnosisTitle,
                    condition.codes("code").first ?? localized("uncoded")))
        }
        for item in items {
            item.write(&html)
            for field in item.fields { write(field, &html) }
        }
        for field in lastFields { write(field, &html) }
    }

    private static func name(ofClass code: String) -> String {
        guard case .select(let options) = Field.sensitivity.kind else { return code }
        let wider = ["ethud", "opioidud"].contains(code) ? "sud" : code
        return options.label(of: wider.uppercased()) ?? localized("Restricted")
    }

    /// The diagnoses come first, because the prescriptions' overrides may name them.
    ///
    /// - Returns: the path of the page to show next.
    func save(closingVisit: Bool) async throws -> String {
        var entries = resources.map {
            JSONObject.entry("POST", $0.resourceType ?? "", resource: $0)
        }
        for (prefix, order) in orders {
            var request = try await order.request(at: chart.time)
            for (name, value) in elements(prefix).members { request[name] = value }
            entries.append(.creating("ServiceRequest", request))
        }
        var pages = [String]()
        if !entries.isEmpty {
            pages = try await handler.save(entries, FormValues([:]), as: handler.reader)
                .compactMap(\.row).filter { $0.type == "ServiceRequest" }
                .map { "/orders/\($0.fhirID)" }
        }
        for row in savedMedicines {
            try await BasketPrescription.finish(row, for: chart.patient.stored, handler.context)
        }
        for (_, prescription) in prescriptions { pages.append(try await prescription.save()) }
        guard let visit = chart.visit, handler.may(CareRoles.doctors) else {
            if prescriptions.count > 1, let last = pages.last { return last + "/sheet" }
            return pages.count == 1 ? pages[0] : "/patients/\(chart.patient.id)"
        }
        try await update(visit.reference, closing: closingVisit)
        return visit.visitPath + "/summary"
    }

    private func update(_ reference: String, closing: Bool) async throws {
        // A sensitive entry may have relabelled the visit meanwhile.
        guard let visit = try await handler.resolve(reference) else { return }
        let known = visit.json.items("diagnosis")
        // Naming a sensitive problem would label the visit, and hide it from the cash desk.
        let added = problems.filter { problem in
            !problem.isSensitive
                && !known.contains { $0.reference("condition")?.literal == problem.reference }
        }
        var change = JSONObject()
        if !added.isEmpty {
            change.add(
                "diagnosis",
                known.map { JSONObject(copying: $0) }
                    + added.map { JSONObject(["condition": JSONObject.reference($0.reference)]) })
        }
        if closing, mayClose {
            let end = chart.time.ms < visit.startMs ? EntryTime(nowMs: visit.startMs) : chart.time
            change = change.adding(["status": "finished", "period": JSONObject(["end": end.text])])
        }
        if !change.isEmptyJSON {
            try await handler.save([visit.changing(change)], FormValues([:]), as: handler.reader)
        }
    }
}

extension Reading {
    var diagnosisTitle: String {
        let certainty = resource["verificationStatus"]?.code
        return line(title, certainty == "confirmed" ? nil : certainty.map(translatedTerm))
    }
}
