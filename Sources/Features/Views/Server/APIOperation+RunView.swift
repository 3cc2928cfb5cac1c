import HTTPKit

extension APIOperation {
    static func runView(takesBody: Bool) -> APIOperation {
        let query: [(String, String, JSONTree)] = [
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
        let tables = TableFormat.allCases.map {
            ($0.mediaType, $0 == .json ? APISchema.list(APISchema.any) : APISchema.string)
        }
        return APIOperation(
            summary: "Runs a SQL on FHIR ViewDefinition on readable records, or on sent resources.",
            query: query.map { Parameter(name: $0, summary: $1, schema: $2) },
            body: takesBody ? [("application/fhir+json", APISchema.any)] : [],
            bodyIsRequired: false, answers: [(200, tables)],
            problems: [406, 422] + (takesBody ? [413, 415] : []), form: .outcome)
    }
}
