import HTTPKit

extension APIOperation {
    private static let resource = [
        (type: "application/fhir+json", schema: APISchema.named("Resource"))
    ]

    static func kickOff(_ level: ExportLevel, hasBody: Bool) -> APIOperation {
        let query = [
            ("_type", "Resource types, separated by commas; all by default."),
            ("_since", "An instant; only resources changed after it are exported."),
            ("_outputFormat", "application/fhir+ndjson, which is the default."),
        ]
        return APIOperation(
            summary: "Starts a bulk export of \(level.rawValue); Content-Location is its status.",
            query: query.map { Parameter(name: $0, summary: $1, schema: APISchema.string) },
            headers: [
                Parameter(
                    name: "Prefer",
                    summary: "respond-async; handling=lenient ignores unsupported parameters.",
                    schema: APISchema.string)
            ], body: hasBody ? resource : [], bodyIsRequired: false, answers: [(202, [])],
            problems: (level == .group ? [404, 410, 422] : []) + (hasBody ? [413, 415] : []),
            form: .outcome)
    }

    static var exportStatus: APIOperation {
        let files = APISchema.list(
            APISchema.object([
                ("type", APISchema.string), ("url", APISchema.string), ("count", APISchema.count),
            ]))
        let manifest = APISchema.object([
            ("transactionTime", APISchema.string), ("request", APISchema.string),
            ("requiresAccessToken", APISchema.flag), ("output", files), ("deleted", files),
            ("error", files),
        ])
        return APIOperation(
            summary: "The progress of the caller's export, or its manifest once it is complete.",
            answers: [(200, [(json, manifest)]), (202, [])], problems: [404, 410, 500],
            form: .outcome)
    }

    static var cancelExport: APIOperation {
        APIOperation(
            summary: "Cancels the caller's export and deletes its files.", answers: [(202, [])],
            problems: [404], form: .outcome)
    }

    static var exportFile: APIOperation {
        one(
            "A file of the caller's export.", ExportFile.mediaType, APISchema.string,
            problems: [404, 410, 500], form: .outcome)
    }
}
