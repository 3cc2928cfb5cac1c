import HTTPKit

extension APIOperation {
    static func proof(_ summary: String) -> APIOperation {
        bytes(
            summary,
            query: [
                Parameter(
                    name: "version", summary: "Record version; the newest by default.",
                    schema: APISchema.number(1, Int(UInt32.max))),
                Parameter(
                    name: "opening", summary: "Whether to include the content.",
                    schema: APISchema.flag),
                Parameter(
                    name: "state", summary: "Whether to include the record's ledger state.",
                    schema: APISchema.flag),
                since,
            ],
            problems: [404, 409, 410, 422, 503])
    }

    static var readyz: APIOperation {
        APIOperation(
            summary: "Readiness check.",
            answers: [
                (200, [("text/plain", APISchema.string)]),
                (503, [("text/plain", APISchema.string)]),
            ])
    }

    static var issueToken: APIOperation {
        APIOperation(
            summary: "Issues a bearer token; requires a request signed with the caller's key.",
            body: [(json, APISchema.object([]))], bodyIsRequired: false,
            answers: [(200, [(json, APISchema.of(TokenReport.self))])], problems: [413, 429, 503])
    }
}
