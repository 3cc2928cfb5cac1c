import CairnKit
import Terminology

/// Defines recall lists: the patients whom one search finds and another does not. Each list is
/// stored as a descriptive Group.
struct RecallLists: CareHandler {
    let care: CareReader

    /// A search of this form stands for a diagnosis, and is matched by its codes.
    static let diagnosisSearch = "Condition?_content="
    static let testSearch = "Observation?code="
    private static let recallSystem = "urn:cairn:recall-list"

    /// GET and POST /care/recalls
    func recallsPage() async throws -> Response {
        try requireNoQuery()
        let lists = try await care.search(
            "Group", [("code", Self.recallSystem + "|recall")]
        ).filter { $0.json["active"]?.bool != false }
        let fields = [
            Field("name", localized("Name of a new list"), isRequired: true),
            Field(
                "with", localized("Patients with the diagnosis"), isRequired: true,
                hint: localized(
                    """
                    A name such as diabetes, codes such as E10, E11, or a FHIR search such as \
                    Patient?birthdate=le1960.
                    """)),
            Field(
                "without", localized("And without the test"), isRequired: true,
                hint: localized(
                    "Such as HbA1c. Or a FHIR search, such as Immunization?vaccine-code=88.")),
            Field(
                "months", localized("In the last"), .integer(1...240, unit: localized("months")),
                isRequired: true, initial: "6"),
        ]
        let form = Form(localized("Recall lists"), action: call.path, fields: fields) { html in
            html.worklist(
                lists.map {
                    WorkItem($0.json["name"]?.string ?? "", path: "/care/recalls/\($0.id)")
                }, empty: localized("None yet."))
            if care.may(CareRoles.doctors) {
                html.buttonRow(localized("Vaccine schedule"), VaccineSchedule.path)
            }
        }
        return try await answer(form: form) { values in
            let saved = try await save([.creating("Group", try group(values))], values).first?.row
            return .saved(next: "/care/recalls/\(saved?.fhirID ?? "")")
        }
    }

    private func group(_ values: FormValues) throws -> JSONObject {
        var wanted = values["with"] ?? ""
        var done = values["without"] ?? ""
        if !wanted.contains("?") { wanted = Self.diagnosisSearch + SearchLinks.encoded(wanted) }
        if !done.contains("?") {
            guard let code = try node.terms.term("without", .test, in: values)?.code else {
                throw FormError(
                    "without", localized("The test catalogue has no test of this name."))
            }
            done = Self.testSearch + code
        }
        let months = values["months"].flatMap { Int($0) }
        for (field, text, months) in [("with", wanted, nil), ("without", done, months)] {
            do { _ = try query(text, months: months) } catch {
                let reason = (error as? NodeError)?.message ?? "\(error)"
                throw FormError(field, localized("This search is not valid: \(reason)."))
            }
        }
        let characteristics = [
            JSONObject(["code": JSONObject.text(wanted), "valueBoolean": true, "exclude": false]),
            JSONObject([
                "code": JSONObject.text(done),
                "valueQuantity": JSONObject(["value": months, "unit": "months"]), "exclude": true,
            ]),
        ]
        return JSONObject([
            "type": "person", "actual": false,
            "code": JSONObject.concept(Self.recallSystem, "recall"), "name": values["name"],
            "characteristic": characteristics,
        ])
    }

    func query(_ text: String, months: Int? = nil) throws -> SearchQuery {
        let type = String(text.prefix { $0 != "?" })
        guard FHIRDefinitions.shared.isResourceType(type) else {
            throw NodeError(.unprocessable, FHIRDefinitions.shared.unknownTypeMessage(type))
        }
        return try records.index.parsing { known in
            var pairs = try QueryString.pairs(String(text.dropFirst(type.count + 1)))
            if let months {
                let spanMs = Int64(Double(min(max(months, 0), 1_200)) * GrowthChart.monthMs)
                pairs.append(("date", "ge" + FHIRTime.date(nowMs - spanMs)))
            }
            return try SearchQuery(
                type: type, parameters: pairs, base: call.serverBase, known: known, isLenient: false
            )
        }
    }
}
