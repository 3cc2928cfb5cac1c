import CairnKit
import Terminology

/// Defines and evaluates recall lists: the patients whom one search finds and another does not.
/// Each list is stored as a descriptive Group.
struct RecallLists: CareHandler {
    let care: CareReader

    private static let recallSystem = "urn:cairn:recall-list"

    /// GET and POST /care/recalls
    func recallsPage() async throws -> Response {
        try requireNoQuery()
        let lists = try await care.search("Group", [("code", Self.recallSystem + "|recall")]).filter
        {
            $0.json["active"]?.bool != false
        }
        let fields = [
            Field("name", "Name of a new list", isRequired: true),
            Field(
                "with", "Patients with the diagnosis", isRequired: true,
                hint:
                    "A word of it, such as diabetes. Or a FHIR search, such as "
                    + "Patient?birthdate=le1960."
            ),
            Field(
                "without", "And without the test", isRequired: true,
                hint: "Such as HbA1c. Or a FHIR search, such as Immunization?vaccine-code=88."),
            Field(
                "months", "In the last", .integer(1...240, unit: "months"), isRequired: true,
                initial: "6"),
        ]
        let form = Form("Recall lists", action: call.path, fields: fields) { html in
            html.worklist(
                lists.map {
                    WorkItem($0.json["name"]?.string ?? "", path: "/care/recalls/\($0.id)")
                }, empty: "None yet.")
            if care.may(CareRoles.doctors) {
                html.buttonRow("Vaccine schedule", "/care/vaccine-schedule")
            }
        }
        return try await answer(form: form) { values in
            var wanted = values["with"] ?? ""
            var done = values["without"] ?? ""
            if !wanted.contains("?") {
                wanted = "Condition?_content=" + SearchLinks.encoded(wanted)
            }
            if !done.contains("?") {
                guard let code = try node.terms.term("without", .test, in: values)?.code else {
                    throw FormError("without", "The test catalogue has no test of this name.")
                }
                done = "Observation?code=\(code)"
            }
            let months = values["months"].flatMap { Int($0) }
            for (field, text, months) in [("with", wanted, nil), ("without", done, months)] {
                do { _ = try query(text, months: months) } catch {
                    throw FormError(
                        field,
                        "This search is not valid: \((error as? NodeError)?.message ?? "\(error)")."
                    )
                }
            }
            let characteristics = [
                JSONObject([
                    "code": JSONObject.text(wanted), "valueBoolean": true, "exclude": false,
                ]),
                JSONObject([
                    "code": JSONObject.text(done),
                    "valueQuantity": JSONObject(["value": months, "unit": "months"]),
                    "exclude": true,
                ]),
            ]
            let group = JSONObject([
                "type": "person", "actual": false,
                "code": JSONObject.concept(Self.recallSystem, "recall"), "name": values["name"],
                "characteristic": characteristics,
            ])
            let saved = try await save([.creating("Group", group)], values).first?.row
            return .saved(next: "/care/recalls/\(saved?.fhirID ?? "")")
        }
    }

    private func query(_ text: String, months: Int?) throws -> SearchQuery {
        let type = String(text.prefix { $0 != "?" })
        guard FHIRDefinitions.shared.isResourceType(type) else {
            throw NodeError(.unprocessable, FHIRDefinitions.shared.unknownTypeMessage(type))
        }
        return try records.index.parsing { known in
            var pairs = try QueryString.pairs(String(text.dropFirst(type.count + 1)))
            if let months {
                pairs.append(
                    (
                        "date",
                        "ge"
                            + FHIRTime.date(
                                nowMs
                                    - Int64(
                                        Double(min(max(months, 0), 1_200)) * GrowthChart.monthMs))
                    ))
            }
            return try SearchQuery(
                type: type, parameters: pairs, base: call.serverBase, known: known, isLenient: false
            )
        }
    }

    /// GET /care/recalls/{id}; a POST removes the list.
    func recallPage() async throws -> Response {
        try requireNoQuery()
        let list = try await care.read("Group", call.resourceID(0))
        let parts = list.json.items("characteristic")
        let texts = parts.compactMap { $0["code"]?.concept }
        guard texts.count == 2, list.json["code"]?.hasCode(["recall"]) == true,
            let months = parts[1]["valueQuantity"]?["value"]?.integer
        else {
            throw NodeError(.notFound, "this Group is not a recall list")
        }
        if call.head.method == .post {
            try await save([list.changing(JSONObject(["active": false]))], FormValues(call))
            return .saved(next: "/care/recalls")
        }
        let (rows, matched) = try await recalled(
            query(texts[0], months: nil), without: query(texts[1], months: months))
        return await page(title: list.json["name"]?.string ?? "Recall list") { html in
            html.paragraph(
                "Patients to contact, of those whose records you can read: \(rows.count)",
                style: "lead")
            if matched == 0 {
                html.paragraph("The first search finds nobody. Check its spelling.", style: "alert")
            }
            html.table(["Patient", "Because of", "Phone", "Next"], rows: rows)
            html.facts([
                ("With", "\(texts[0]) (registrations: \(matched))"),
                ("Without", "\(texts[1]), in the last \(months) months"),
            ])
            html.element("div", [("class", "buttons")]) { html in
                html.printButton("Print")
                html.postButton("Remove this list", action: call.path)
            }
        }
    }

    private func recalled(_ wanted: SearchQuery, without done: SearchQuery) async throws -> (
        rows: [[Cell]], matched: Int
    ) {
        let causes = Dictionary(
            grouping: try await reader.list(matching: wanted), by: \.data.subject)
        guard causes.count <= SearchQuery.countMax else {
            throw NodeError(
                .unprocessable, "more than \(SearchQuery.countMax) patients match",
                hint: "make a narrower list")
        }
        let results = Dictionary(
            grouping: try await reader.list(matching: done), by: \.data.subject)
        let undone = ["cancelled", "not-done", "registered", "planned", "noshow"]
        func first(of found: [FoundRecord]) async throws -> CareRecord? {
            var valid: CareRecord?
            try await reader.scan(found) { stored in
                let record = try CareRecord(stored)
                if ClinicalState(record.json, nowMs: nowMs).isCurrent,
                    !undone.contains(record.reading.state ?? ""),
                    record.json["dataAbsentReason"] == nil
                {
                    valid = record
                }
                return valid == nil
            }
            return valid
        }
        var rows = [String: [Cell]]()
        for case (let subject?, let found) in causes {
            guard let row = try records.index.records(ofSubject: subject, type: "Patient").first,
                let cause = try await first(of: found),
                let named = try await care.resolve(row.reference),
                let patient = try await care.localPatient(for: named), !patient.isDeceased,
                !named.isDeceased,
                try await first(
                    of: reader.combined(row.record).subjects.flatMap { results[$0] ?? [] }) == nil
            else { continue }
            let phone = patient.json.items("telecom").first { $0["system"]?.string == "phone" }?[
                "value"]?.string
            rows[patient.name + patient.id] = [
                .link(patient.nameAndBirth, "/patients/\(patient.id)"), .text(cause.reading.title),
                .text(phone), .link("Book", EntryForm.appointment.path(patient.id)),
            ]
        }
        return (rows.sorted { $0.key < $1.key }.map(\.value), causes.count)
    }
}
