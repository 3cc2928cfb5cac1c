import FHIR
package import HTTPKit

extension APIOperation {
    private static let fhir = "application/fhir+json"
    private static let resource = APISchema.named("Resource")

    private static let format = Parameter(
        name: "_format", summary: "json, or an equivalent media type.",
        schema: APISchema.words(["json", "application/json"]))

    private static func read(
        _ summary: String, query: [Parameter] = [], problems: [Int] = [404, 406, 410]
    ) -> APIOperation {
        APIOperation(
            summary: summary, query: [format] + query,
            answers: [(200, [(fhir, resource)]), (304, [])], problems: problems, form: .outcome)
    }

    private static func write(
        _ summary: String, body: [String], statuses: [Int]
    ) -> APIOperation {
        APIOperation(
            summary: summary, query: [format, wait], body: body.map { ($0, resource) },
            answers: statuses.map { ($0, $0 == 204 ? [] : [(fhir, resource)]) } + [
                (202, [(fhir, resource)])
            ],
            problems: [404, 406, 409, 410, 412, 413, 415, 422, 429, 503, 507], form: .outcome)
    }

    /// What is sent as a resource comes back as one, a file does not.
    private static func upload(_ summary: String) -> APIOperation {
        var operation = write(summary, body: [fhir], statuses: [200, 201, 204])
        operation.body.append(("*/*", APISchema.binary))
        operation.bodyIsRequired = false
        operation.answers = operation.answers.map { ($0.status, []) }
        return operation
    }

    private static func download(_ summary: String) -> APIOperation {
        APIOperation(
            summary: summary, query: [format],
            answers: [
                (200, [(fhir, resource), ("*/*", APISchema.anything)]),
                (206, [("*/*", APISchema.anything)]), (304, []),
            ],
            problems: [404, 406, 410, 416], form: .outcome)
    }

    private static func patching(_ summary: String) -> APIOperation {
        var operation = write(summary, body: [fhir], statuses: [200])
        operation.body += [JSONPatch.mediaType, JSONMergePatch.mediaType].map {
            ($0, APISchema.anything)
        }
        return operation
    }

    private static func versions(_ summary: String) -> APIOperation {
        read(
            summary,
            query: [
                Parameter(
                    name: "_count", summary: "Maximum number of results, capped at 1,000.",
                    schema: APISchema.number(1, Int(Int32.max))),
                Parameter(
                    name: "_since", summary: "Only versions written at or after this instant.",
                    schema: APISchema.dateTime),
            ])
    }

    static var capabilities: APIOperation {
        read("The CapabilityStatement.", query: Parameter.subset, problems: [406])
    }

    static var bundle: APIOperation {
        write("A transaction or batch.", body: [fhir], statuses: [200])
    }

    static var createBinary: APIOperation {
        upload("Uploads a file.")
    }

    static var updateBinary: APIOperation {
        upload("Uploads a file with the given id.")
    }

    static var readBinary: APIOperation {
        download("Downloads a file or a byte range of it.")
    }

    static var vreadBinary: APIOperation {
        download("One version of a file.")
    }

    static var create: APIOperation {
        write("Creates a resource.", body: [fhir], statuses: [200, 201, 204])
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

    static var read: APIOperation {
        read("One resource.", query: Parameter.subset)
    }

    static var update: APIOperation {
        write("Creates or updates a resource.", body: [fhir], statuses: [200, 201, 204])
    }

    static var delete: APIOperation {
        write("Deletes a resource.", body: [], statuses: [200, 204])
    }

    static var patch: APIOperation {
        patching("Patches a resource.")
    }

    static var conditionalUpdate: APIOperation {
        write(
            "Updates the resource that the query matches, or creates one.", body: [fhir],
            statuses: [200, 201])
    }

    static var conditionalPatch: APIOperation {
        patching("Patches the resource that the query matches.")
    }

    static var conditionalDelete: APIOperation {
        write("Deletes the resource that the query matches.", body: [], statuses: [200, 204])
    }

    static var history: APIOperation {
        versions("The versions of a resource, newest first.")
    }

    static var typeHistory: APIOperation {
        versions("The versions of all resources of a type, newest first.")
    }

    static var systemHistory: APIOperation {
        versions("The versions of all resources, newest first.")
    }

    static var vread: APIOperation {
        read("One version of a resource.", query: Parameter.subset)
    }
}
