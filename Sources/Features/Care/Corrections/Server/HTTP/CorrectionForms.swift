import CairnKit
import Orders

/// The forms by which staff correct a record.
extension CorrectionHandler {
    /// GET and POST /corrections/{type}/{id}/{action}
    func correctionForm() async throws -> Response {
        let parameters = try parameters
        guard let correction = Correction(rawValue: call.argument(2)) else {
            throw NodeError(.notFound, "unknown correction", hint: "use amend, error or move")
        }
        try parameters.requireOnly(correction == .move ? ["q"] : [])
        let reader = try reader
        let corrector = try await Corrector(
            correction, type: call.argument(0), id: try call.resourceID(1), reader, node)
        let row = corrector.stored.row
        let heading = try await RecordHeading(corrector.stored, reader)
        let requests = try await node.access.correctionRequests.waiting(about: [row.record])
        try reader.corrections.noteRead(of: requests)
        let plausibility = try await corrector.plausibility()
        let amendment = Amendment(corrector.resource, type: row.type, plausibility)
        let words = parameters.value("q") ?? ""
        let patients = try await otherPatients(words, than: corrector.patient, reader)
        let visit = try await corrector.visitSection(correction)
        let introduction: PageSection = { html in
            heading.write(&html)
            for request in requests { request.write(&html) }
            html.paragraph(correction.consequences(for: row.type), style: "quiet")
            visit?(&html)
            if correction == .move { html.patientSearch(call.path, words, found: patients.count) }
        }
        guard correction != .move || !patients.isEmpty || call.head.method == .post else {
            return await page(title: correction.title, kind: "form", introduction)
        }
        var fields = correction == .amend ? amendment.fields : []
        if correction == .move {
            fields = [Field("patient", "Right patient", .radio(patients), isRequired: true)]
            if try await corrector.isCritical() { fields.append(.criticalResult) }
        }
        fields.append(correction.reasonField)
        if correction == .amend, !requests.isEmpty {
            fields.append(
                Field("answers", "This answers the patient's request", .checkbox, initial: "yes"))
        }
        let form = Form(
            correction.title, action: call.path + (call.query.map { "?\($0)" } ?? ""),
            fields: fields, button: correction == .amend ? "Save amendment" : correction.action,
            cancel: heading.path, introduction: introduction)
        return try await answer(form: form) { values in
            try await requireSeen([row], values)
            let left = corrector.visit?.left ?? []
            if let page = await confirmation(of: left, form, values, details: { _ in }) {
                return page
            }
            var change = Corrector.Change.error
            var next = heading.path
            if correction == .amend {
                let amended = try amendment.applying(values)
                let warnings = try plausibility.warnings(
                    row.type == "Observation" ? [amended] : [], amending: corrector.resource)
                if let page = await confirmation(of: warnings, form, values) { return page }
                change = .amend(amended)
            }
            if correction == .move, let id = values["patient"] {
                let patient = try await reader.read(type: "Patient", id: id).row
                change = .move(to: patient)
                next = RecordHeading.path(row, patient)
            }
            try await corrector.save(
                change, reason: values["reason"] ?? "",
                author: try await author(),
                answersRequests: correction != .amend || values["answers"] != nil)
            return try await saved(next, answering: correction == .move ? nil : requests.first)
        }
    }

    /// Leads to the list of requests if only the request let the caller read the record.
    private func saved(_ next: String, answering request: CorrectionRequest?) async throws
        -> Response
    {
        guard let request else { return .saved(next: next) }
        let person = try reader.request.caller.person
        let requests = node.access.correctionRequests
        let isReadable = try await requests.staysReadable(request.record, by: person)
        return .saved(next: isReadable ? next : "/corrections")
    }

    private func otherPatients(
        _ words: String, than current: VersionRow, _ reader: RecordReader
    ) async throws -> [Field.Option] {
        guard !words.isEmpty else { return [] }
        let today = FHIRTime.date(Int64(clamping: clock()))
        return try await handlers.found(words, reader).versions.filter {
            $0.row.record != current.record && $0.sidecar.origin == nil
        }
        .map { stored in
            let patient = try reader.access.withDeath(stored.parsed())
            let parts = [
                patient["name"]?.humanName, Person.line(patient, today: today),
                FindPage.shownIdentifiers(patient).first?["value"]?.filled,
            ]
            return (stored.row.fhirID, RecordHeading.line(parts))
        }
    }
}

extension Corrector {
    /// What is corrected with a visit, and what is not.
    fileprivate func visitSection(_ correction: Correction) async throws -> PageSection? {
        guard let visit else { return nil }
        let going = try await withResults().dropFirst().filter {
            try correction == .move || !$0.parsed().isEnteredInError
        }
        var items = try going.map {
            let reading = Reading(resource: try $0.parsed())
            let isNew = correction == .move && $0.row.type == "MedicationRequest"
            let detail =
                isNew
                ? "Checked against the right patient's record. Print it again."
                : reading.finding.map(QuantityView.plain) ?? Reading.words($0.row.type)
            return WorkItem(
                reading.title, path: RecordHeading.path($0.row, patient), detail: detail)
        }
        items += visit.appointments.map {
            WorkItem(
                "Appointment", path: RecordHeading.path($0.row, patient),
                detail: "Stays with this patient, and is booked again.")
        }
        return { html in
            html.section("Corrected with the visit", id: "with-visit", listing: items)
            if !visit.left.isEmpty {
                html.section("Not corrected", id: "not-corrected") { html in
                    for sentence in visit.left { html.paragraph(sentence, style: "alert") }
                }
            }
            guard correction == .move else { return }
            html.buttonRow(
                "Mark as entered in error instead", "/corrections/\(stored.row.reference)/error")
        }
    }
}

extension Field {
    /// A moved result has no order, so nothing escalates it any more.
    fileprivate static let criticalResult = Field(
        "told", "I have told the right patient's doctor of this critical result", .checkbox,
        isRequired: true)
}

extension Correction {
    fileprivate var title: String {
        switch self {
        case .amend: "Amend a record"
        case .error: "Mark a record as entered in error"
        case .move: "Move a record to another patient"
        }
    }

    fileprivate var reasonField: Field {
        let hint = "Shown with the record, also to the patient."
        return Field(
            "reason", "Reason", isRequired: true,
            hint: self == .move ? hint + " Do not name the other patient." : hint)
    }

    fileprivate func consequences(for type: String) -> String {
        var sentences: [String] =
            switch self {
            case .amend: ["The current version stays in the record's history."]
            case .error: ["The record stays in the history, but no longer counts."]
            case .move:
                [
                    "This patient, and members with a copy, lose the record. Its links to this "
                        + "patient's visits and orders are removed, with their numbers and the "
                        + "patient's name. An imported original is withheld or rewritten. Check "
                        + "free text and other files for this patient's details."
                ]
            }
        if self == .amend, MedicationList.types.contains(type) {
            sentences.append("To change the dose, choose Change on the medication list.")
        }
        if self != .amend, type == "DiagnosticReport" {
            sentences.append("Its results go with it.")
        }
        return (sentences + ["Everybody who has read it is notified."]).joined(separator: " ")
    }
}

extension HTML {
    fileprivate mutating func patientSearch(_ path: String, _ words: String, found: Int) {
        element("form", [("class", "form"), ("action", path), ("id", "other-patient")]) { html in
            html.element("div", [("class", "field")]) { html in
                html.element("label", [("for", "other")], "Find the right patient")
                html.element(
                    "p", [("class", "quiet"), ("role", "status")],
                    words.isEmpty || found > 0
                        ? "By name, date of birth or identifier."
                        : "No other patient of this organisation found.")
                html.void(
                    "input",
                    [
                        ("id", "other"), ("name", "q"), ("type", "search"), ("value", words),
                        ("autocomplete", "off"), ("maxlength", "100"),
                    ])
            }
            html.element("p") { $0.element("button", [("class", "plain")], "Search") }
        }
    }
}
