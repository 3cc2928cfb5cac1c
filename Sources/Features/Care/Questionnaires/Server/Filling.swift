import CairnKit
import Orders
import Profiles

/// One questionnaire's form for one patient.
struct Filling {
    /// The response and its Observations, checked and confirmed.
    struct Result {
        let entries: [JSONObject]
        let isCritical: Bool
    }

    let handler: QuestionnaireHandler
    let questionnaire: Questionnaire
    let patient: StoredVersion
    /// A Reference to whoever types.
    let author: JSONObject
    let isStaff: Bool
    let action: String
    /// A response whose answers the form starts with.
    var earlier: JSONView?
    var introduction: PageSection?
    /// `nil` for a patient, who answers outside any visit.
    var visit: VisitTime?

    /// How far a workstation's clock may be ahead.
    private static let clockSkewMs = Duration.minutes(15).signedMs
    private static let staffFields = [
        Field(
            "source", "Who gave the answers",
            .radio([("patient", "The patient"), ("staff", "I measured or assessed them")]),
            isRequired: true),
        Field("time", "Answered", .dateTime, isRequired: true, initial: "now"),
    ]

    private var extraFields: [Field] {
        (visit?.asking(before: Self.staffFields) ?? []) + [Field("version", "", .hidden)]
    }

    /// Shows the form on GET. On POST, passes valid answers to `save`.
    func answer(save: (Result, FormValues) async throws -> Response) async throws -> Response {
        let version = "\(questionnaire.row.version)"
        guard handler.call.head.method == .post else {
            var first = Sheet.values(questionnaire.items, from: earlier)
            first.merge(FormValues(initial: extraFields).values) { $1 }
            first["version"] = [version]
            if let authored = earlier?["authored"]?.string { first["time"] = [authored] }
            if questionnaire.entryMode != .random {
                first["step"] = [
                    "\(try Sheet(questionnaire.items, FormValues(first)).step(after: -1))"
                ]
            }
            return try await page(FormValues(first))
        }
        let values = try await FormValues(handler.call)
        // Options are sent by index, and an edit of the Questionnaire may have changed the indexes.
        guard values["version"] == version else {
            throw NodeError(
                .conflict,
                translatable(
                    "this questionnaire was changed after you opened it, so nothing was saved"),
                hint: translatable("note your answers, and reload the page"))
        }
        guard values["redraw"] == nil else { return try await page(values) }
        let sheet = try Sheet(questionnaire.items, values)
        let step = Self.step(in: values)
        var errors = try await sheet.errors(
            ProfileValidator(handler.context), questionnaire.json,
            isFinished: step == EntryMode.lastStep)
        guard step == EntryMode.lastStep else {
            let shown = sheet.fieldNames(in: sheet.steps(at: step, questionnaire.entryMode))
            errors.removeAll { !$0.concerns(shown) }
            let next = errors.isEmpty ? sheet.step(after: step) : step
            return try await page(
                FormValues(values.values.merging(["step": ["\(next)"]]) { $1 }), errors)
        }
        errors += values.errors(in: extraFields)
        guard errors.isEmpty else { return try await page(values, errors) }
        do {
            let (result, warnings) = try await check(sheet, values)
            if let box = form(sheet).confirmation(of: warnings, values) {
                return try await page(values, warnings.map { FormError(nil, translated($0)) }, box)
            }
            return try await save(result, values)
        } catch let error as FormError {
            return try await page(values, [error])
        }
    }

    private static func step(in values: FormValues) -> Int {
        max(0, values["step"].flatMap { Int($0) } ?? EntryMode.lastStep)
    }

    private func form(_ sheet: Sheet, isLast: Bool = true) -> Form {
        let save = isStaff ? localized("Save") : localized("Send answers")
        return Form(
            questionnaire.json.title, action: action, fields: sheet.fields + extraFields,
            button: isLast ? save : localized("Continue"),
            cancel: "/patients/\(patient.row.fhirID)")
    }

    private func page(_ values: FormValues, _ errors: [FormError] = [], _ box: Field? = nil)
        async throws -> Response
    {
        let sheet = try Sheet(questionnaire.items, values)
        let step = Self.step(in: values)
        let isLast = step == EntryMode.lastStep
        let form = form(sheet, isLast: isLast)
        let extras = isLast ? extraFields : []
        let needsReview = isLast && errors.contains { !$0.concerns(Set(extras.map(\.name))) }
        let steps = sheet.steps(at: step, needsReview ? .random : questionnaire.entryMode)
        let shown = sheet.fieldNames(in: steps).union(extras.map(\.name))
        return await handler.page(
            title: form.title, kind: "form", status: errors.isEmpty ? .ok : .unprocessableContent
        ) { html in
            html.styleSheet("questionnaire.css")
            introduction?(&html)
            form.write(&html, draft: values, errors: errors) { html, field in
                if let box { field(box, &html) }
                for part in sheet.parts { part.write(&html, steps, field) }
                for extra in extras { field(extra, &html) }
                for name in form.fields.map(\.name) + ["step"] where !shown.contains(name) {
                    for value in values.list(name) {
                        html.void("input", [("type", "hidden"), ("name", name), ("value", value)])
                    }
                }
                if let copyright = questionnaire.json["copyright"]?.filled {
                    html.paragraph(copyright, style: "quiet")
                }
            }
            html.script("questionnaire.js")
        }
    }

    private func check(_ sheet: Sheet, _ values: FormValues) async throws -> (
        Result, warnings: [String]
    ) {
        guard sheet.parts.flatMap(\.instances).contains(where: \.isAnswered) else {
            throw FormError(nil, localized("Answer at least one question."))
        }
        let entry = try visit?.entryTime(values) ?? handler.present
        let time = (isStaff ? values["time"] : nil) ?? entry.text
        guard
            FHIRTime.range(time)?.lowMs ?? 0 <= Int64(clamping: handler.clock()) + Self.clockSkewMs
        else {
            throw FormError("time", "This must not be in the future.")
        }
        var random = SystemRandomNumberGenerator()
        let key = values.idempotencyKey ?? "\(Identifier(using: &random))"
        let subject = JSONObject.reference(patient.row.reference)
        let title = JSONObject([
            "url": JSONView.core + "display", "valueString": questionnaire.json.title,
        ])
        let response = JSONObject([
            "meta": JSONObject(["security": questionnaire.json.labels]),
            "identifier": JSONObject.identifier(Extraction.formSystem, key),
            "questionnaire": questionnaire.canonical,
            "_questionnaire": JSONObject(["extension": [title]]), "status": "completed",
            "subject": subject, "encounter": entry.encounter,
            "authored": time, "author": author,
            "source": isStaff && values["source"] == "patient" ? subject : author,
            "item": try sheet.responseItems(),
        ])
        let extraction = try Extraction(
            response.parsed(), reference: Extraction.url(0), questionnaire.json)
        let plausibility = try Plausibility(handler.reader.access, patient: patient.parsed())
        let observations = try extraction.observations.map { try $0.members.parsed() }
        // The time is compared with birth and death even if nothing is extracted.
        let dated = try JSONObject(["effectiveDateTime": time]).parsed()
        var warnings = try plausibility.warnings(observations + [dated]) {
            Self.field($0, sheet.parts)
        }
        for one in observations where one["code"]?.hasCode(["29463-7", "3141-9"]) == true {
            guard let weight = one.quantity("valueQuantity"), weight.code ?? weight.unit == "kg",
                let kg = weight.value,
                let last = try await newest(
                    "Observation",
                    [
                        ("code", BodySize.weightCodes.joined(separator: ",")),
                        ("status:not", RecordStatus.void("Observation").joined(separator: ",")),
                        ("date", "le\(time)"),
                    ]),
                let warning = plausibility.weightChange(toKg: kg, at: time, from: try last.parsed())
            else { continue }
            warnings.append(warning)
        }
        let entries = try extraction.entries(of: key, plausibility) { type, members, url, _ in
            .creating(type, members, fullURL: url)
        }
        let result = Result(
            entries: [.creating("QuestionnaireResponse", response, fullURL: Extraction.url(0))]
                + entries,
            isCritical: observations.contains(where: plausibility.isCritical))
        return (result, warnings)
    }

    /// The field of the question with a code, unless it is asked several times.
    private static func field(_ code: String, _ parts: [Sheet.Part]) -> String? {
        parts.filter { $0.isEnabled && $0.instances.count == 1 }.compactMap { part in
            part.item.json.items("code").contains { $0["code"]?.string == code }
                ? part.instances[0].fields.first?.name : field(code, part.instances[0].parts)
        }.first
    }

    private func newest(_ type: String, _ criteria: SearchQuery.Pairs) async throws
        -> StoredVersion?
    {
        try await handler.search(
            type, criteria + [("patient", patient.row.fhirID), ("_sort", "-date")], atMost: 5
        )
        .first { $0.sidecar.patient == patient.sidecar.patient }
    }
}
