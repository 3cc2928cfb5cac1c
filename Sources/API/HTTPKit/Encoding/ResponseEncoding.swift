import FHIR
import FHIRXML
package import HTTPTypes
package import Hummingbird
import NIOCore
import Synchronization

/// Turns the JSON that FHIR handlers write into what the client asked for: XML, indented, gzip.
/// Stored files are sent as they are, whatever their media type.
package struct ResponseEncoding: Sendable {
    private let isXML: Bool
    private let isPretty: Bool
    private let acceptEncoding: String?
    private var acceptsGzip: Bool { ContentNegotiation.acceptsGzip(acceptEncoding) }
    private let target: RequestTarget

    /// - Parameter format: the `_format` that the handler saw, which may come from a posted form.
    package init(_ head: HTTPRequest, _ target: RequestTarget, format: String? = nil) {
        self.target = target
        guard target.isFHIR else {
            isXML = false
            isPretty = false
            acceptEncoding = nil
            return
        }
        // One by one: an error about another parameter is in the requested format too.
        let pairs = (target.query ?? "").utf8.split(separator: UInt8(ascii: "&")).map(
            Substring.init
        )
        .filter { $0.hasPrefix("_format=") || $0.hasPrefix("_pretty=") }
        .flatMap { (try? QueryString.pairs(String($0))) ?? [] }
        let format = format ?? pairs.last { $0.name == "_format" && !$0.value.isEmpty }?.value
        isXML = ContentNegotiation.format(format, accept: head.headerFields.value(.accept)) == .xml
        isPretty = pairs.last { $0.name == "_pretty" }?.value == "true"
        acceptEncoding = head.headerFields.value(.acceptEncoding)
    }

    /// The response as the client gets it.
    ///
    /// - Parameter lease: where to reserve memory for a conversion; `nil` if the request must not
    ///   fail for lack of it, as after a write.
    package func encode(_ response: Response, lease: AnswerLease? = nil) async throws -> Response {
        guard target.isFHIR, let type = response.headers.value(.contentType) else {
            return response
        }
        var response = response
        let size = response.body.contentLength
        let isCompressible = !target.isBinary && size ?? .max >= GatewayLimits.gzipBytesMin
        if type.hasPrefix("application/fhir+ndjson"), isCompressible, response.status == .ok {
            response.vary(by: "Accept-Encoding")
            return acceptsGzip ? compressedStream(response) : response
        }
        guard type == Response.fhirJSON, response.headers.value(.contentDisposition) == nil,
            let size
        else { return response }
        if isCompressible { response.vary(by: "Accept-Encoding") }
        let isIndented = isPretty && size <= GatewayLimits.prettyBytesMax
        let isGzip = isCompressible && acceptsGzip
        guard isXML || isIndented || isGzip else { return response }
        // The JSON and the XML are in memory together.
        if isXML { try await lease?.reserve(2 * size) }
        let collector = BodyCollector()
        try await response.body.write(collector)
        var bytes = collector.bytes.withLock { $0 }
        // What XML cannot express stays JSON: an error would hide a write that has happened.
        if isXML, let root = try? JSONDocument(parsing: bytes).root,
            let xml = try? FHIRXML.xml(fromJSON: root, isPretty: isIndented)
        {
            bytes = xml
            response.headers[.contentType] = ContentNegotiation.fhirXML + "; charset=utf-8"
            response.vary(by: "Accept")
        } else if isIndented, let root = try? JSONDocument(parsing: bytes).root {
            bytes = []
            Self.indent(root, depth: 0, into: &bytes)
        }
        if isGzip {
            bytes = try Gzip.compress(bytes)
            response.headers[.contentEncoding] = "gzip"
        }
        response.body = ResponseBody(byteBuffer: ByteBuffer(bytes: bytes))
        return response
    }

    private func compressedStream(_ response: Response) -> Response {
        var response = response
        let body = response.body
        response.headers[.contentEncoding] = "gzip"
        // Ranges would count the bytes before compression.
        response.headers[.acceptRanges] = nil
        response.body = ResponseBody { writer in
            try await body.write(GzipWriter(writer: writer, compressor: try Gzip.Compressor()))
        }
        return response
    }

    /// Writes JSON with each member and element on a line of its own, and values as they were.
    private static func indent(_ value: JSONView, depth: Int, into bytes: inout [UInt8]) {
        let children: [(key: JSONView?, value: JSONView)] =
            value.members.map { ($0.key, $0.value) } + value.elements.map { (nil, $0) }
        guard !children.isEmpty else { return bytes.append(contentsOf: value.rawBytes) }
        bytes.append(contentsOf: value.rawBytes.prefix(1))
        for (index, child) in children.enumerated() {
            bytes.append(contentsOf: (index == 0 ? "\n" : ",\n").utf8)
            bytes.append(contentsOf: repeatElement(0x20, count: 2 * depth + 2))
            if let key = child.key {
                bytes.append(contentsOf: key.rawBytes)
                bytes.append(contentsOf: ": ".utf8)
            }
            indent(child.value, depth: depth + 1, into: &bytes)
        }
        bytes.append(0x0A)
        bytes.append(contentsOf: repeatElement(0x20, count: 2 * depth))
        bytes.append(contentsOf: value.rawBytes.suffix(1))
    }
}

/// The `_format` that a handler accepted. In a search by POST, only the handler sees it.
package final class RequestedFormat: Sendable {
    let stored = Mutex<String?>(nil)

    /// `nil` if the handler saw none.
    package var value: String? { stored.withLock { $0 } }
}

extension Response {
    /// Adds a request header to `Vary`.
    package mutating func vary(by name: String) {
        let value = headers.value(.vary).map { "\($0), \(name)" } ?? name
        headers.set(HTTPField(name: .vary, value: value))
    }
}

final class BodyCollector: ResponseBodyWriter, Sendable {
    let bytes = Mutex<[UInt8]>([])

    func write(_ buffer: ByteBuffer) {
        bytes.withLock { bytes in buffer.withUnsafeReadableBytes { bytes.append(contentsOf: $0) } }
    }

    func finish(_ trailingHeaders: HTTPFields?) {}
}

private struct GzipWriter: ResponseBodyWriter {
    var writer: any ResponseBodyWriter
    let compressor: Gzip.Compressor

    mutating func write(_ buffer: ByteBuffer) async throws {
        let output = compressor.compress([UInt8](buffer: buffer), isLast: false)
        if !output.isEmpty { try await writer.write(ByteBuffer(bytes: output)) }
    }

    func finish(_ trailingHeaders: HTTPFields?) async throws {
        var writer = writer
        try await writer.write(ByteBuffer(bytes: compressor.compress([], isLast: true)))
        try await writer.finish(trailingHeaders)
    }
}
