import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NodeSupport
import RecordStore

/// Files that come in several requests, or go on after a connection broke off: the server's side of
/// draft-ietf-httpbis-resumable-upload. See docs/guides/files.md.
extension FHIRHandler {
    /// Where an unfinished upload is found.
    private static func path(_ id: Identifier) -> String { "/api/v1/uploads/\(id)" }

    /// `POST /fhir/Binary` or `PUT /fhir/Binary/{id}` with `Upload-Complete`.
    func beginUpload(
        id: String?, mediaType: String, isLast: Bool
    ) async throws -> Response {
        guard call.header(.idempotencyKey) == nil else {
            throw NodeError(
                .badRequest, "a resumable upload does not accept Idempotency-Key",
                hint: "the upload URL is idempotent: resending the last part returns the same "
                    + "response"
            )
        }
        let part = try UploadFields.part(call, offset: 0, isLast: isLast)
        let request = try writeRequest()
        let begun = try await records.uploads.begin(
            id: id, mediaType: mediaType, ifMatch: call.header(.ifMatch),
            lengthBytes: part.lengthBytes, request)
        if call.body.isAnnounced {
            var known = HTTPResponse(
                status: .init(code: 104, reasonPhrase: "Upload Resumption Supported"))
            known.headerFields[.location] = call.origin + Self.path(begun.id)
            known.headerFields[.uploadLimit] = UploadFields.limit(
                records.files, age: begun.secondsLeft)
            try await call.body.inform(known)
        }
        return try await append(part, to: begun.id, request)
    }

    /// `OPTIONS /fhir/Binary`
    func uploadLimits() throws -> Response {
        try call.body.requireNone()
        return Response.empty(
            .noContent,
            headers: [
                .allow: "GET, HEAD, OPTIONS, POST",
                .uploadLimit: UploadFields.limit(records.files, age: records.files.uploadSeconds),
            ])
    }

    /// `HEAD /api/v1/uploads/{id}`
    func uploadStatus() async throws -> Response {
        try call.body.requireNone()
        let status = try await records.uploads.status(
            of: try uploadID(), try writeRequest(), interrupt: call.body.interrupt)
        var headers = UploadFields.headers(status, records.files)
        headers[.cairnStamp] = status.stamp
        return Response.empty(.noContent, headers: headers)
    }

    /// `PATCH /api/v1/uploads/{id}`
    func appendToUpload() async throws -> Response {
        let id = try uploadID()
        guard call.header(.contentType)?.lowercased() == "application/partial-upload" else {
            throw NodeError(
                .unsupportedMediaType, "an upload part must be sent as application/partial-upload")
        }
        guard let offset = UploadFields.bytes(call.header(.uploadOffset)),
            let isLast = UploadFields.flag(call.header(.uploadComplete))
        else {
            throw NodeError(
                .badRequest, "Upload-Offset or Upload-Complete is missing or malformed",
                hint: "send for example Upload-Offset: 0 and Upload-Complete: ?0")
        }
        let part = try UploadFields.part(call, offset: offset, isLast: isLast)
        return try await append(part, to: id, try writeRequest())
    }

    /// `DELETE /api/v1/uploads/{id}`
    func cancelUpload() async throws -> Response {
        try call.body.requireNone()
        try await records.uploads.cancel(
            try uploadID(), try writeRequest(), interrupt: call.body.interrupt)
        return Response.empty(.noContent)
    }

    private func uploadID() throws -> Identifier {
        guard let id = Identifier(hex: call.argument(0)) else {
            throw NodeError(.notFound, "the upload does not exist or has expired")
        }
        return id
    }

    private func append(
        _ part: UploadPart, to id: Identifier, _ request: WriteRequest
    ) async throws -> Response {
        do {
            let answer = try await records.uploads.append(
                part, to: id, request, interrupt: call.body.interrupt
            ) { take in try await handlers.receive(call, take) }
            switch answer {
            case .more(let status):
                var headers = UploadFields.headers(status, records.files)
                guard call.operation != "appendToUpload" else {
                    return Response.empty(.noContent, headers: headers)
                }
                headers[.location] = call.origin + Self.path(id)
                return Response.empty(.created, headers: headers)
            case .finished(let outcome):
                var response = try await self.answer(outcome, isFile: true)
                response.headers[.uploadComplete] = "?1"
                return response
            }
        } catch let problem as UploadProblem {
            var response = ProblemResponse.response(
                problem.error, isFHIR: call.operation != "appendToUpload")
            response.headers[.uploadComplete] = problem.isOver ? "?1" : "?0"
            response.headers[.uploadOffset] = problem.sizeBytes.map { String($0) }
            return response
        }
    }
}
