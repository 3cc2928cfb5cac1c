package import CairnKit

/// Tables from FHIR resources, by the ViewDefinitions of SQL on FHIR v2: `$viewdefinition-run` and
/// `cairn view run`. The code in `Engine` is pure.
package enum ViewsFeature: EndpointProvider {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
    ]

    /// The operation under its present name and its earlier one, for whoever may search.
    package static let endpoints: [Endpoint] = [
        ("/fhir/ViewDefinition/$run", "runView"),
        ("/fhir/ViewDefinition/$viewdefinition-run", "runViewDefinition"),
        ("/fhir/$viewdefinition-run", "runSystemView"),
    ].flatMap { path, name in
        [(HTTPRequest.Method.get, path, name), (.post, path, name + "ByPost")]
    }.map { method, path, name in
        Endpoint(
            method, path, name: name,
            permission: .roles(Permissions.readers),
            traits: [.forApplications, .onRecords, .inEmergencies],
            documentation: documentation(takesBody: method == .post)
        ) { try await ViewHandler($0).runView() }
    }

    private static func documentation(takesBody: Bool) -> APIOperation {
        let query = [
            (
                "viewResource", "The ViewDefinition as JSON, unless the body has it.",
                APISchema.string
            ),
            ("patient", "Only this patient's records; may be repeated.", APISchema.string),
            ("_since", "Only records changed after this instant.", APISchema.string),
            ("_limit", "The most rows to return.", APISchema.number(0, Int(UInt32.max))),
            ("_format", "csv, ndjson or json; overrides Accept.", APISchema.string),
            ("header", "Whether CSV has a header row; true by default.", APISchema.flag),
        ]
        let standard = APISchema.standard("SQL on FHIR v2", "https://sql-on-fhir.org/ig/")
        let tables = TableFormat.allCases.map {
            ($0.mediaType, $0 == .json ? APISchema.list(standard) : APISchema.string)
        }
        return APIOperation(
            summary: "Runs a SQL on FHIR ViewDefinition on readable records, or on sent resources.",
            query: query.map { .init(name: $0, summary: $1, schema: $2) },
            body: takesBody ? [("application/fhir+json", standard)] : [],
            bodyIsRequired: false, answers: [(200, tables)],
            problems: [406, 422] + (takesBody ? [413, 415] : []), form: .outcome)
    }
}
