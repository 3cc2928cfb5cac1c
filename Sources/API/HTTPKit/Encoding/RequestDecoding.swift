import FHIR
import FHIRXML
import HTTPTypes
import Hummingbird
import Identity
import NodeSupport

/// Turns a FHIR request in gzip or XML into the plain JSON request that handlers expect. A
/// signature is checked first, over the bytes as they were sent.
struct RequestDecoding {
    private let call: Call
    private let isGzip: Bool
    /// The body's media type, if it may be a resource in XML.
    private let xml: MediaRange?
    /// Whether the body is a file unless it proves to be a Binary resource.
    private let isUpload: Bool
    /// Whether this is `$validate`, where a malformed resource is a result instead of an error.
    private let isValidation: Bool

    private static let uploadComplete = HTTPField.Name.own("Upload-Complete")

    /// `nil` for a request that needs no decoding.
    ///
    /// - Throws: `unsupportedMediaType` for a content coding that this request cannot have.
    init?(_ call: Call) throws {
        guard call.body.isAnnounced else { return nil }
        let target = RequestTarget(call.path)
        // The offsets of a resumable upload count the bytes as they are sent.
        let isDecodable =
            target.isFHIR && call.caller != nil && call.header(Self.uploadComplete) == nil
        let coding = call.header(.contentEncoding)?.lowercased() ?? "identity"
        isGzip = isDecodable && (coding == "gzip" || coding == "x-gzip")
        guard isGzip || coding == "identity" else {
            throw NodeError(
                .unsupportedMediaType, "this Content-Encoding is not supported for this request",
                hint: isDecodable
                    ? "use gzip, or send the body uncompressed"
                    : "send the body uncompressed, without Content-Encoding")
        }
        guard isDecodable else { return nil }
        let type = call.header(.contentType).flatMap { MediaRange.list($0).first }
        isUpload = target.isBinary && call.head.method != .patch && !target.path.contains("$")
        isValidation = ["/$validate", "/%24validate"].contains { target.path.hasSuffix($0) }
        // A file that might not fit in memory is streamed without a look at its content.
        let fits = isGzip || call.body.announcedBytes ?? .max <= GatewayLimits.jsonBodyBytesMax
        // Plain XML that its author stamped as a file stays one.
        let isFile = type?.type != ContentNegotiation.fhirXML && call.header(.cairnStamp) != nil
        let isXML =
            ContentNegotiation.xmlTypes.contains(type?.type ?? "") && (!isUpload || fits && !isFile)
        guard isGzip || isXML else { return nil }
        xml = isXML ? type : nil
        self.call = call
    }

    /// Reads and decodes the body, and has `handler` answer the decoded request.
    func answer(_ handler: (Call) async throws -> Response) async throws -> Response {
        let limit = GatewayLimits.jsonBodyBytesMax
        let expansion = isGzip ? GatewayLimits.gzipExpansionUsual : 1
        return try await call.body.collect(limitBytes: limit, expansion: expansion) { sent in
            var decoded = call
            var bytes = isGzip ? try Gzip.decompress(sent, limitBytes: limit) : sent
            do {
                if let json = try json(of: bytes) {
                    bytes = json
                    decoded.head.headerFields[.contentType] = Response.fhirJSON
                }
            } catch let error as XMLError {
                let issues = [Issue(.structure, error.description)]
                if isValidation {
                    return Response.json(OperationOutcome.json(issues), isFHIR: true)
                }
                throw NodeError(.badRequest, error.description, issues: issues)
            }
            decoded.head.headerFields[.contentLength] = String(bytes.count)
            for name in [HTTPField.Name.contentEncoding, .transferEncoding, .expect] {
                decoded.head.headerFields[name] = nil
            }
            return try await call.body.replaced(by: bytes, head: decoded.head) { body in
                decoded.body = body
                return try await handler(decoded)
            }
        }
    }

    /// The JSON of a body that is a resource in XML; `nil` for any other body.
    private func json(of bytes: [UInt8]) throws -> [UInt8]? {
        guard let xml, !bytes.isEmpty,
            !isUpload || FHIRXML.resourceType(ofXML: bytes, charset: xml.charset) == "Binary"
        else { return nil }
        guard call.header(.cairnStamp) == nil else {
            throw NodeError(
                .unsupportedMediaType, "Cairn-Stamp signs the stored JSON, so it cannot sign XML",
                hint: "send the resource as application/fhir+json")
        }
        return try FHIRXML.json(fromXML: bytes, charset: xml.charset)
    }
}
