import HTTPKit

extension APIOperation {
    /// A page, or a redirect to the page where the caller starts.
    static func start(_ summary: String) -> APIOperation {
        APIOperation(
            summary: summary, answers: [(200, [("text/html", APISchema.string)]), (303, [])],
            form: .page)
    }

    static var asset: APIOperation {
        APIOperation(
            summary: "The console's scripts and styles.",
            answers: [(200, [("*/*", APISchema.anything)]), (304, [])], problems: [404])
    }

    static var patientProof: APIOperation {
        one(
            "A proof of a patient's record or of an attached file.",
            "application/octet-stream", APISchema.binary, problems: [404, 410, 413, 503])
    }

    static var patientFile: APIOperation {
        APIOperation(
            summary: "A file attached to a record.",
            answers: [
                (200, [("*/*", APISchema.anything)]),
                (206, [("*/*", APISchema.anything)]),
            ],
            problems: [404, 410, 416])
    }
}
