import HTTPKit

extension APIOperation {
    static var uploadStatus: APIOperation {
        APIOperation(
            summary: "How much of an unfinished file has come, in Upload-Offset.",
            answers: [(204, [])], problems: [404, 410, 429, 503])
    }

    static var appendToUpload: APIOperation {
        APIOperation(
            summary: "Takes the next part of a file; after the last one it is kept.",
            headers: [
                Parameter(
                    name: "Upload-Offset", summary: "Where the part begins.",
                    schema: APISchema.count),
                Parameter(
                    name: "Upload-Complete", summary: "?1 with the last part, else ?0.",
                    schema: APISchema.string),
            ],
            body: [("application/partial-upload", APISchema.binary)], bodyIsRequired: false,
            answers: [(200, []), (201, []), (204, [])],
            problems: [404, 409, 410, 412, 413, 415, 422, 429, 503, 507])
    }

    static var cancelUpload: APIOperation {
        APIOperation(
            summary: "Gives an unfinished file up.", answers: [(204, [])], problems: [404, 503])
    }

    static var uploadLimits: APIOperation {
        APIOperation(
            summary: "How large files may be, in Upload-Limit.", answers: [(204, [])],
            form: .outcome)
    }
}
