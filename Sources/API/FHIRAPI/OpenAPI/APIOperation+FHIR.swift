import FHIR
package import HTTPKit

extension APIOperation {
    private static let fhir = "application/fhir+json"
    private static let resource = APISchema.named("Resource")

    private static let format = Parameter(
        name: "_format", summary: "json, or an equivalent media type.",
        schema: APISchema.words(["json", "application/json"]))

    static func read(
        _ summary: String, query: [Parameter] = Parameter.subset, problems: [Int] = [404, 406, 410]
    ) -> APIOperation {
        APIOperation(
            summary: summary, query: [format] + query,
            answers: [(200, [(fhir, resource)]), (304, [])], problems: problems, form: .outcome)
    }

    static func write(
        _ summary: String, body: [String] = [fhir], statuses: [Int]
    ) -> APIOperation {
        APIOperation(
            summary: summary, query: [format, wait], body: body.map { ($0, resource) },
            answers: statuses.map { ($0, $0 == 204 ? [] : [(fhir, resource)]) } + [
                (202, [(fhir, resource)])
            ],
            problems: [404, 406, 409, 410, 412, 413, 415, 422, 429, 503, 507], form: .outcome)
    }

    /// What is sent as a resource comes back as one, a file does not.
    static func upload(_ summary: String) -> APIOperation {
        var operation = write(summary, statuses: [200, 201, 204])
        operation.body.append(("*/*", APISchema.binary))
        operation.bodyIsRequired = false
        operation.answers = operation.answers.map { ($0.status, []) }
        return operation
    }

    static func download(_ summary: String) -> APIOperation {
        APIOperation(
            summary: summary, query: [format],
            answers: [
                (200, [(fhir, resource), ("*/*", APISchema.anything)]),
                (206, [("*/*", APISchema.anything)]), (304, []),
            ],
            problems: [404, 406, 410, 416], form: .outcome)
    }

    static func patching(_ summary: String) -> APIOperation {
        var operation = write(summary, statuses: [200])
        operation.body += [JSONPatch.mediaType, JSONMergePatch.mediaType].map {
            ($0, APISchema.anything)
        }
        return operation
    }

    static func versions(_ summary: String) -> APIOperation {
        read(
            summary,
            query: [
                Parameter(
                    name: "_count", summary: "Maximum number of results, capped at 1,000.",
                    schema: APISchema.number(1, Int(Int32.max))),
                Parameter(
                    name: "_since", summary: "Only versions written at or after this instant.",
                    schema: APISchema.dateTime),
                Parameter(
                    name: "_at",
                    summary: "Only versions that were current at this date or instant.",
                    schema: APISchema.string),
            ])
    }

    static func search(_ summary: String, takesTypes: Bool = false) -> APIOperation {
        APIOperation(
            summary: summary + " /fhir/metadata lists the criteria.",
            query: [format] + Parameter.searchResults + (takesTypes ? [.types] : []),
            answers: [(200, [(fhir, resource)])], problems: [404, 406, 503], form: .outcome)
    }

    package static var searchForm: APIOperation {
        APIOperation(
            summary: "Searches with form-encoded parameters.", query: [format],
            body: [("application/x-www-form-urlencoded", APISchema.any)],
            bodyIsRequired: false, answers: [(200, [(fhir, resource)])],
            problems: [404, 406, 413, 415, 429, 503], form: .outcome)
    }

    static var typeHistory: APIOperation {
        versions("The versions of all resources of a type, newest first.")
    }
}
