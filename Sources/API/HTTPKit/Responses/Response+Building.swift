package import HTTPTypes
package import Hummingbird
import NIOCore

/// Builds responses with the headers that every one of them carries.
extension Response {
    static let fhirJSON = "application/fhir+json; charset=utf-8"
    static let json = "application/json; charset=utf-8"
    package static let protobuf = "application/x-protobuf"
    package static let octets = "application/octet-stream"
    package static let text = "text/plain; charset=utf-8"

    /// They forbid caching and content sniffing.
    private static let guards = [
        HTTPField(name: .cacheControl, value: "no-store"),
        HTTPField(name: .xContentTypeOptions, value: "nosniff"),
    ]
    private static let fhirType = HTTPField(name: .contentType, value: fhirJSON)
    /// Room for the fields that a response gains on its way out.
    private static let addedFields = 7

    private static func guarded(_ headers: HTTPFields, mediaType: String) -> HTTPFields {
        var headers = headers
        headers.reserveCapacity(headers.count + addedFields)
        headers.set(
            mediaType == fhirJSON ? fhirType : HTTPField(name: .contentType, value: mediaType))
        for field in guards { headers.set(field) }
        return headers
    }

    package static func bytes(
        _ bytes: [UInt8], mediaType: String, status: HTTPResponse.Status = .ok,
        headers: HTTPFields = [:]
    ) -> Response {
        var headers = guarded(headers, mediaType: mediaType)
        headers.set(HTTPField(name: .contentLength, value: String(bytes.count)))
        return Response(
            status: status, headers: headers,
            body: ResponseBody(byteBuffer: ByteBuffer(bytes: bytes)))
    }

    package static func json(
        _ bytes: [UInt8], status: HTTPResponse.Status = .ok, isFHIR: Bool,
        headers: HTTPFields = [:]
    ) -> Response {
        self.bytes(
            bytes, mediaType: isFHIR ? fhirJSON : json, status: status, headers: headers)
    }

    /// Without a body.
    package static func empty(_ status: HTTPResponse.Status, headers: HTTPFields = [:]) -> Response
    {
        var headers = headers
        headers[.cacheControl] = "no-store"
        return Response(status: status, headers: headers)
    }

    /// A file of whatever type: never shown in place, whatever it claims to be.
    package static func file(
        mediaType: String, status: HTTPResponse.Status, headers: HTTPFields, body: ResponseBody
    ) -> Response {
        var headers = guarded(headers, mediaType: mediaType)
        headers[.contentDisposition] = "attachment"
        headers[.contentSecurityPolicy] = "default-src 'none'; sandbox"
        return Response(status: status, headers: headers, body: body)
    }

    /// A body of known length from pieces that come one by one. Generic, so that the pieces' own
    /// type stays where it is made.
    package static func stream<Pieces: AsyncSequence & Sendable>(
        _ pieces: Pieces, lengthBytes: Int
    ) -> ResponseBody where Pieces.Element == [UInt8] {
        ResponseBody(contentLength: lengthBytes) { writer in
            for try await piece in pieces { try await writer.write(ByteBuffer(bytes: piece)) }
            try await writer.finish(nil)
        }
    }
}
