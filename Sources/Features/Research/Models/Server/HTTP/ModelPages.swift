package import CairnKit
import Studies
import StudiesContract

extension ModelsFeature: PageContributor {
    package static let assets = [
        "models.css": Asset.File(PackageResources.models_css, "text/css; charset=utf-8")
    ]

    package static func navigation(for caller: Caller, _ handlers: Handlers) -> [PageLink] {
        caller.holds(.researcher) ? [PageLink("Models", "/models", .research)] : []
    }

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    { try await ModelHandler(RouteContext(handlers, call)).secondOpinions(in: slot) }

    static let pages: [Endpoint] =
        [
            Endpoint.page(
                "/models", name: "modelsPage", permission: .roles(viewers), traits: [],
                summary: "The models that the caller may use.", problems: [404]
            ) { try await ModelHandler($0).modelsPage() },
            Endpoint.page(
                "/models/{id}", name: "modelPage", permission: .roles(viewers), traits: [],
                summary: "A model with its provenance.", problems: [404]
            ) { try await ModelHandler($0).modelPage() },
        ]
        + Endpoint.form(
            "/new-model", name: "modelForm", permission: .roles([.researcher]), traits: [],
            summary: "Fit a model, or compare treatments."
        ) { try await ModelHandler($0).modelForm() }
        + Endpoint.form(
            "/second-opinions/{id}", name: "predictionForm",
            permission: .roles(Permissions.treating),
            summary: "Record a model's prediction for a patient as a second opinion."
        ) { try await ModelHandler($0).predictionForm() }
}

extension ModelHandler {
    fileprivate func modelsPage() async throws -> Response {
        let caller = try caller
        let listing = try await node.models.list(for: caller)
        let items = listing.models.map { model in
            let kind = model.specification.isComparison ? "Observational" : nil
            return WorkItem(
                model.title, path: "/models/\(model.id)",
                detail: "\(model.summary) · \(model.studyTitle) · \(model.created.prefix(10))",
                badge: model.status == .converged ? kind : "No reliable estimate")
        }
        return await page(title: "Models") { html in
            html.missing(listing)
            if caller.holds(.researcher) {
                html.buttonRow("Fit a model", "/new-model", isPrimary: true)
            }
            html.worklist(items, empty: "Models that researchers fit in a study appear here.")
        }
    }

    fileprivate func modelPage() async throws -> Response {
        let model = try await node.models.model(call.argument(0), for: caller)
        return await page(title: model.title) { html in
            html.styleSheet("models.css")
            html.paragraph(model.summary + ".", style: "lead")
            for warning in model.warnings { html.paragraph(warning, style: "alert") }
            if let head = model.table.first {
                html.section("Estimates", id: "estimates") { html in
                    html.table(head, model.table.dropFirst())
                    html.paragraph(
                        "For one unit of each variable, or for yes against no. Intervals and "
                            + "standard errors include the random noise that protects patients.",
                        style: "quiet")
                }
            }
            html.section("Provenance", id: "provenance") { $0.facts(model.facts) }
        }
    }

    fileprivate func modelForm() async throws -> Response {
        let caller = try caller
        let title = "Fit a model"
        let studies = try node.studies.studies(of: caller.person).filter { $0.status == .active }
        guard let first = studies.first else {
            return await page(title: title) {
                $0.paragraph("You have no active study to fit a model in.", style: "quiet")
                $0.buttonRow("Propose a study", "/new-study")
            }
        }
        let options = studies.map {
            ("\($0.id)", "\($0.title) (budget left: \(PrivacyBudget.text($0.remaining)))")
        }
        let fields = [
            Field("study", "Study", .select(options), isRequired: true, initial: "\(first.id)"),
            Field(
                "outcome", "Outcome", isRequired: true,
                hint: "A search for logistic regression, such as Diabetes=Condition?code=44054006, "
                    + "or an observation's code for linear regression, such as 4548-4."),
            Field(
                "covariates", "Covariates", .lines,
                hint: "One on each line: age, gender, a search, or a code with its range, such as "
                    + "39156-5@15..45."),
            Field("criteria", "Only patients with", .lines, hint: "One FHIR search on each line."),
            Field("exclude", "Exclusions", .lines),
            Field(
                "treatment", "Treatment",
                hint: "To compare drugs: a code, such as Metformin=860975."),
            Field(
                "comparator", "Comparator", hint: "If empty, all patients without the treatment."),
            Field(
                "epsilon", "Epsilon for each round", .number(0.001...1),
                hint: "If empty, the whole fit costs at most a tenth of the budget."),
            Field(
                "rounds", "Most rounds of a logistic fit", .integer(1...FitRequest.roundsMax),
                hint: "If empty, \(FitRequest.roundsDefault). With few patients, choose 3."),
        ]
        let form = Form(
            title, action: "/new-model", fields: fields, button: "Fit", cancel: "/models")
        return try await answer(form: form) { values in
            guard
                fields.compactMap({ values[$0.name]?.utf8.count }).reduce(0, +)
                    <= FitRequest.bytesMax
            else { throw FormError(nil, "Use at most \(FitRequest.bytesMax) bytes in all.") }
            func lines(_ name: String) -> [String]? {
                values[name]?.split(whereSeparator: \.isNewline).map(String.init)
            }
            let request = FitRequest(
                study: values["study"], outcome: values["outcome"], covariates: lines("covariates"),
                criteria: lines("criteria"), exclude: lines("exclude"),
                treatment: values["treatment"],
                comparator: values["comparator"], epsilon: values.number("epsilon")?.double,
                rounds: values["rounds"].flatMap { Int($0) })
            return .saved(next: "/models/\(try await node.fits.fit(request, by: caller).id)")
        }
    }
}

extension HTML {
    mutating func missing(_ listing: ModelStore.Listing) {
        guard !listing.missing.isEmpty else { return }
        paragraph(
            "No answer from \(listing.missing.joined(separator: ", ")). Models may be missing.",
            style: "alert")
    }

    /// On a phone, each row becomes a list whose labels are the head's.
    fileprivate mutating func table(_ head: [String], _ rows: ArraySlice<[String]>) {
        table([], columns: head) { html in
            for row in rows {
                html.element("tr") { html in
                    html.element("th", [("scope", "row")], row[0])
                    for (name, cell) in zip(head, row).dropFirst() {
                        html.element("td", [("data-label", name)], cell)
                    }
                }
            }
        }
    }
}
