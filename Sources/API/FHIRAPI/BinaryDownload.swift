import AccessPolicy
import FHIR
package import HTTPKit
import HTTPTypes
package import Hummingbird
import NodeSupport
package import RecordStore

/// GET under /fhir/Binary: the bytes themselves, whole or a range; or the FHIR resource, where the
/// client names FHIR JSON.
extension FHIRHandler {
    func readBinary() async throws -> Response {
        try call.body.requireNone()
        let file = try await reader.file(id: try call.resourceID(0))
        return ResourceResponse.marked(try await handlers.binary(file, call), file.sidecar)
    }

    func vreadBinary() async throws -> Response {
        try call.body.requireNone()
        let id = try call.resourceID(0)
        let file = try await reader.file(id: id, version: call.argument(1))
        return ResourceResponse.marked(try await handlers.binary(file, call), file.sidecar)
    }
}

extension Handlers {
    /// The answer with a file's bytes.
    package func binary(_ file: StoredFile, _ call: Call) async throws -> Response {
        let parameters = FHIRParameters(try call.parameters())
        let reader = try reader(call)
        if let subset = try parameters.subsetOfRead(), !subset.keepsBinaryData {
            guard file.sidecar.form.isFile else {
                let stored = try await reader.opened(file.row)
                return try ResourceResponse.version(stored, call, subset: subset)
            }
            return try ResourceResponse.answer(file.row, call) {
                BinaryResource.summary(file.row, file.sidecar)
            }
        }
        guard file.sidecar.form.isFile else {
            return try json(try await reader.opened(file.row), call)
        }
        try Conditions.requireUnmodified(file.row, call)
        let headers = ResourceResponse.headers(file.row)
        if Conditions.isUnchanged(file.row, call) {
            return Response.empty(.notModified, headers: headers)
        }
        if ContentNegotiation.namesFHIRJSON(call, format: parameters.format) {
            return try embedded(file, headers, reader)
        }
        return try ranged(
            file.row, call, mediaType: BinaryResource.mediaType(file.sidecar),
            sizeBytes: file.sizeBytes
        ) { range in
            transfer(
                Response.stream(try reader.stream(file, range: range), lengthBytes: range.count),
                call)
        }
    }

    /// The bytes of a file, all of them or the range that was asked for.
    private func ranged(
        _ row: VersionRow, _ call: Call, mediaType: String, sizeBytes size: Int,
        _ body: (Range<Int>) throws -> ResponseBody
    ) throws -> Response {
        var headers = ResourceResponse.headers(row)
        headers[.acceptRanges] = "bytes"
        do {
            let asked = Conditions.allowsRange(row, call) ? call.header(.range) : nil
            guard let range = try ByteRange.parse(asked, sizeBytes: size) else {
                return Response.file(
                    mediaType: mediaType, status: .ok, headers: headers, body: try body(0..<size))
            }
            headers[.contentRange] = "bytes \(range.lowerBound)-\(range.upperBound - 1)/\(size)"
            return Response.file(
                mediaType: mediaType, status: .partialContent, headers: headers,
                body: try body(range))
        } catch let error as NodeError where error.code == .rangeNotSatisfiable {
            var response = ProblemResponse.response(error, isFHIR: true)
            response.headers[.contentRange] = "bytes */\(size)"
            return response
        }
    }

    /// A file as a FHIR resource with its data in base64.
    private func embedded(
        _ file: StoredFile, _ headers: HTTPFields, _ reader: RecordReader
    ) throws -> Response {
        guard file.sizeBytes <= GatewayLimits.embeddedFileBytesMax else {
            throw NodeError(
                .notAcceptable,
                "a file larger than \(GatewayLimits.embeddedFileBytesMax >> 20) MiB cannot be "
                    + "embedded in JSON",
                hint: "omit the Accept header to get the file in its own media type")
        }
        let frame = BinaryResource.frame(file.row, file.sidecar)
        let encoded = Base64Pieces(
            pieces: try reader.stream(file, range: 0..<file.sizeBytes), before: frame.before,
            after: frame.after)
        var response = Response.json([], isFHIR: true, headers: headers)
        response.body = Response.stream(
            encoded, lengthBytes: encoded.lengthBytes(sizeBytes: file.sizeBytes))
        return response
    }

    /// A Binary that was sent as FHIR JSON: as it is, or its data under its own media type.
    private func json(_ stored: StoredVersion, _ call: Call) throws -> Response {
        let format = FHIRParameters(try call.parameters()).format
        if ContentNegotiation.namesFHIRJSON(call, format: format) {
            return try ResourceResponse.version(stored, call)
        }
        try Conditions.requireUnmodified(stored.row, call)
        let headers = ResourceResponse.headers(stored.row)
        if Conditions.isUnchanged(stored.row, call) {
            return Response.empty(.notModified, headers: headers)
        }
        let content = try BinaryResource.content(stored.content)
        return try ranged(
            stored.row, call, mediaType: content.mediaType, sizeBytes: content.bytes.count
        ) { range in
            ResponseBody(byteBuffer: ByteBuffer(bytes: content.bytes[range]))
        }
    }
}
