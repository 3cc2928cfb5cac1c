import HTTPKit

extension APIOperation {
    static var uploadStatus: APIOperation {
        APIOperation(
            summary: "Returns the bytes received of an incomplete upload in Upload-Offset.",
            answers: [(204, [])], problems: [404, 410, 429, 503])
    }

    static var appendToUpload: APIOperation {
        APIOperation(
            summary: "Appends a part to an upload; the last part completes the file.",
            headers: [
                Parameter(
                    name: "Upload-Offset", summary: "Byte offset of this part.",
                    schema: APISchema.count),
                Parameter(
                    name: "Upload-Complete", summary: "?1 for the last part, otherwise ?0.",
                    schema: APISchema.string),
            ],
            body: [("application/partial-upload", APISchema.binary)], bodyIsRequired: false,
            answers: [(200, []), (201, []), (204, [])],
            problems: [404, 409, 410, 412, 413, 415, 422, 429, 503, 507])
    }

    static var cancelUpload: APIOperation {
        APIOperation(
            summary: "Cancels an incomplete upload.", answers: [(204, [])], problems: [404, 503])
    }

    static var uploadLimits: APIOperation {
        APIOperation(
            summary: "Returns the maximum file size in Upload-Limit.", answers: [(204, [])],
            form: .outcome)
    }
}
