package import CairnKit
import FoundationEssentials
import Studies
import StudiesContract
import Terminology

extension CohortsFeature: EndpointProvider {
    static let count = Route<CohortRequest, CohortResult>(.post, "/api/v1/cohorts/count")
    static let cost = Route<CohortRequest, CohortCost>(.post, "/api/v1/cohorts/cost")
    static let pagePath = "/cohorts"

    package static let endpoints: [Endpoint] =
        [
            Endpoint.json(
                count, name: "countCohort", permission: .roles([.researcher]),
                summary: "Count a study's consenting patients across members, with noise.",
                problems: [404, 409, 422, 429, 503, 507], bodyBytesMax: CohortRequest.bytesMax,
                ignoring: .unknownParameters
            ) { try await $0.node.cohorts.count($1, by: $0.caller) },
            Endpoint.json(
                cost, name: "costCohort", permission: .roles([.researcher]),
                summary: "What a count would cost, and the budget that is left. It spends nothing.",
                problems: [404, 409, 422, 429, 503], bodyBytesMax: CohortRequest.bytesMax,
                ignoring: .unknownParameters
            ) { try await $0.node.cohorts.cost($1, by: $0.caller) },
        ]
        + Endpoint.form(
            pagePath, name: "cohortForm", permission: .roles([.researcher]), traits: [],
            summary: "Build a cohort query, and see its result in charts."
        ) { try await CohortHandler($0).cohortPage() }
}

extension CohortsFeature: PageContributor {
    package static let assets = [
        "cohorts.css": Asset.File(PackageResources.cohorts_css, "text/css; charset=utf-8")
    ]

    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        caller.holds(.researcher) ? [PageLink("Cohorts", pagePath, .research)] : []
    }
}

struct CohortHandler: RouteHandler {
    let context: RouteContext

    /// GET and POST /cohorts
    func cohortPage() async throws -> Response {
        let caller = try caller
        let title = "Cohorts"
        let studies = try node.studies.studies(of: caller.person).filter { $0.status == .active }
        guard !studies.isEmpty else {
            return await page(title: title) { html in
                html.paragraph(
                    "You have no active study. Once a member approves one, you can count its "
                        + "patients here.", style: "quiet")
                html.buttonRow("Propose a study", "/new-study")
            }
        }
        var form = Form(
            title, action: CohortsFeature.pagePath, fields: QueryBuilder.fields(studies),
            button: "Check the cost")
        func show(draft: FormValues?, above: (inout HTML) -> Void) async -> Response {
            await page(title: title) { html in
                html.styleSheet("cohorts.css")
                above(&html)
                html.section("Query", id: "query") { form.write(&$0, draft: draft) }
            }
        }
        guard call.head.method == .post else { return await show(draft: nil) { _ in } }
        return try await answer(form: form) { posted in
            let values = try posted["query"].map { try QueryBuilder.values($0, of: form) } ?? posted
            try QueryBuilder.requireCodes(values, node.terms)
            var request = QueryBuilder.request(values, nowMs: Int64(clock()))
            // Only the button beneath a cost allows a payment.
            let allowed = posted.number("cost")?.double
            if allowed == nil {
                let cost = try await node.cohorts.cost(request, by: caller)
                if cost.epsilon > 0 {
                    let query = String(decoding: try canonicalJSON(values.values), as: UTF8.self)
                    return await show(draft: values) { $0.cost(cost, of: request, query: query) }
                }
            }
            request.costMax = allowed ?? 0
            let result = try await node.cohorts.count(request, by: caller)
            // The list of studies shows what is left of each budget.
            form.fields = QueryBuilder.fields(
                try node.studies.studies(of: caller.person).filter { $0.status == .active })
            return await show(draft: values) { $0.result(result) }
        }
    }
}

/// Turns a form into FHIR searches.
private enum QueryBuilder {
    private static let codesHint =
        "Type a name and choose, or list codes with commas. A * adds the subtypes that this node "
        + "knows. Uncoded records are not counted."

    /// The values that the button beneath a cost carries.
    static func values(_ json: String, of form: Form) throws -> FormValues {
        let values: FormValues
        do {
            values = FormValues(
                try JSONDecoder().decode([String: [String]].self, from: Data(json.utf8)))
        } catch {
            throw FormError(nil, "The query could not be read. Enter it again.")
        }
        if let error = values.errors(in: form.fields).first { throw error }
        return values
    }

    /// Sends the form back if a field of codes holds words.
    static func requireCodes(_ values: FormValues, _ terms: TermStore) throws {
        for field in CodeCriterion.all {
            let items = values[field.name]?.split(separator: /\s*,\s*/)
            guard let name = items?.first(where: CodeCriterion.isName) else { continue }
            let offer = try terms.offer(for: String(name), field.kind)
            throw FormError(
                field.name,
                "“\(name)” is not a code. No budget was spent. "
                    + (offer.map { "Use \($0)." } ?? "Give a local code as system|code."))
        }
    }

    static func fields(_ studies: [Study]) -> [Field] {
        let options = studies.map {
            ("\($0.id)", "\($0.title) (budget left: \(PrivacyBudget.text($0.remaining)))")
        }
        let genders = Breakdown.gender.groups(regions: []).map {
            ($0, $0.prefix(1).uppercased() + $0.dropFirst())
        }
        let age = Field.Kind.integer(0...130, unit: "years")
        let cohort =
            [
                Field("study", "Study", .select(options), initial: options.first?.0 ?? ""),
                Field("gender", "Gender", .select(genders)),
            ]
            + CodeCriterion.all.flatMap {
                Field($0.name, $0.label, hint: codesHint).codeList($0.kind)
            }
        return cohort + [
            Field("youngest", "Age from", age), Field("oldest", "Age up to", age),
            Field(
                "criteria", "Further criteria", .lines,
                hint: "One FHIR search on each line, such as Encounter?class=EMER."),
            Field(
                "exclude", "Exclusions", .lines,
                hint: "One on each line, such as Condition?code=59621000."),
            Field(
                "by", "Break down by",
                .checkboxes(Breakdown.allCases.map { ($0.rawValue, $0.title) })),
            Field(
                "measure", "Mean and histogram of",
                .select(Measure.known.map { ($0.measure.code, $0.title) })),
            Field("regions", "Regions", hint: "With commas. If empty, the large ones are shown."),
        ]
    }

    static func request(_ values: FormValues, nowMs: Int64) -> CohortRequest {
        func lines(_ name: String) -> [String] {
            values[name]?.split(whereSeparator: \.isNewline).map(String.init) ?? []
        }
        var criteria = lines("criteria")
        for field in CodeCriterion.all {
            guard let codes = values[field.name]?.split(whereSeparator: { $0 == "," || $0 == " " })
            else { continue }
            criteria.append("\(field.type)?code=" + codes.joined(separator: ","))
        }
        if let gender = values["gender"] { criteria.append("Patient?gender=\(gender)") }
        let today = FHIRTime.date(nowMs).replacing("-02-29", with: "-02-28")
        for (name, prefix, more) in [("youngest", "le", 0), ("oldest", "gt", 1)] {
            guard let age = values[name].flatMap({ Int($0) }), let year = Int(today.prefix(4))
            else { continue }
            criteria.append("Patient?birthdate=\(prefix)\(year - age - more)\(today.dropFirst(4))")
        }
        return CohortRequest(
            study: values["study"], criteria: criteria, exclude: lines("exclude"),
            by: values.list("by"),
            regions: values["regions"]?.split(separator: ",").map(String.init),
            measure: values["measure"])
    }
}
