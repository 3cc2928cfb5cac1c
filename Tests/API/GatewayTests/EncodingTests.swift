import FHIRXML
import Foundation
import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NIOCore
import Synchronization
import Testing

/// XML and gzip, in requests and in responses.
@Suite(.sharedServer) struct EncodingTests {
    private static let xml = "application/fhir+xml"
    private static let json = "application/fhir+json"
    private static let gzip = ("content-encoding", "gzip")

    private static func resource(_ type: String, _ content: String) -> [UInt8] {
        Array("<\(type) xmlns=\"http://hl7.org/fhir\">\(content)</\(type)>".utf8)
    }

    private static let patient = resource("Patient", "<name><family value='Öz'/></name>")

    private func post(
        _ path: String, _ body: [UInt8], type: String = xml, _ headers: [(String, String)] = []
    ) async throws -> TestResponse {
        try await SharedServer.server.send(
            "POST", path, headers: [("content-type", type)] + headers, body: body)
    }

    private func get(_ path: String, _ headers: (String, String)...) async throws -> TestResponse {
        try await SharedServer.server.send("GET", path, headers: headers)
    }

    private func tree(_ response: TestResponse) throws -> XMLTree {
        #expect(response.headers["content-type"] == "application/fhir+xml; charset=utf-8")
        return try XMLTree(parsing: response.body)
    }

    @Test func aResourceGoesInAndOutAsXML() async throws {
        let created = try await post("/fhir/Patient", Self.patient, [("accept", Self.xml)])
        #expect(created.status == 201 && created.headers["vary"] == "Accept, Origin")
        let id = try #require(try tree(created)["id"]?.attributes["value"])
        #expect(try await get("/fhir/Patient/\(id)").text.contains(#""name":[{"family":"Öz"}]"#))
        let found = try await post(
            "/fhir/Patient/_search", Array("_id=\(id)&_format=xml".utf8),
            type: "application/x-www-form-urlencoded")
        let name = try tree(found)["entry"]?["resource"]?["Patient"]?["name"]
        #expect(name?["family"]?.attributes["value"] == "Öz")
        let read = "/fhir/Patient/\(id)?_pretty=true"
        #expect(try await get(read + "&_format=xml").text.contains("\n    <family value="))
        let pretty = try await get(read)
        #expect(pretty.text.contains("\n      \"family\": ") && pretty.json["id"] as? String == id)
    }

    @Test func aTransactionMayBeXMLInGzip() async throws {
        let bundle = Self.resource(
            "Bundle",
            """
            <type value="transaction"/><entry><resource><Patient/></resource>
            <request><method value="POST"/><url value="Patient"/></request></entry>
            """)
        let answer = try await post(
            "/fhir?_format=application/fhir+xml", try Gzip.compress(bundle), type: "text/xml",
            [Self.gzip])
        #expect(
            try tree(answer)["entry"]?["response"]?["status"]?.attributes["value"] == "201 Created")
    }

    @Test(arguments: [
        ("*/*", json), ("application/xml", xml), ("\(xml), */*", xml), ("\(xml), \(json)", json),
        ("\(xml);q=0.9, \(json);q=0.8", xml), ("\(xml);q=0.5, */*;q=0.6", json),
        ("\(xml);q=0, */*", json), ("application/xml+fhir", xml),
        ("text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8", json),
    ])
    func acceptChoosesTheFormat(accept: String, type: String) async throws {
        let answer = try await get("/fhir/metadata", ("accept", accept))
        #expect(answer.status == 200 && answer.headers["content-type"]?.hasPrefix(type) == true)
        let forced = try await get("/fhir/metadata?_format=json", ("accept", accept))
        #expect(forced.json["resourceType"] as? String == "CapabilityStatement")
    }

    @Test func errorsComeInTheRequestedFormat() async throws {
        let answers = [
            try await get("/fhir/Patient/absent?_format=xml"),
            try await SharedServer.server.send(
                "GET", "/fhir/Patient?_format=xml", as: TestServer.Credential.none),
            try await post("/fhir/Patient?_format=xml", Self.resource("Patient", "\n<age/>")),
            try await post("/fhir/Patient?_format=xml", Self.resource("Patient", "<name/>")),
            try await post("/fhir/Patient?_format=xml", []),
            try await get("/fhir/Patient/absent?_format=", ("accept", Self.xml)),
            try await get("/fhir/Patient/$unknown?_format=xml"),
        ]
        #expect(answers.map(\.status) == [404, 401, 400, 422, 400, 404, 404])
        for answer in answers { #expect(try tree(answer).name == "OperationOutcome") }
        #expect(answers[2].text.contains("line 2: Patient has no element `age`"))
        #expect(try await get("/fhir/Patient?_format=ttl").status == 406)
    }

    @Test func storedFilesAreNeverConverted() async throws {
        let long = Self.resource("Patient", String(repeating: "<!-- kept -->", count: 200))
        let binary = Self.resource("Binary", "<contentType value='a/b'/><data value='aGk='/>")
        let cases: [(type: String, sent: [UInt8], stored: [UInt8])] = [
            (Self.xml, long, long), ("application/xml", long, long),
            ("application/fhir+ndjson", long, long), (Self.xml, binary, Array("hi".utf8)),
            ("application/xml", binary, Array("hi".utf8)),
        ]
        for (type, sent, stored) in cases {
            for isGzip in [false, true] {
                let created = try await post(
                    "/fhir/Binary", isGzip ? try Gzip.compress(sent) : sent, type: type,
                    isGzip ? [Self.gzip] : [])
                let location = try #require(created.headers["location"], "\(created.text)")
                let raw = try await get(
                    location, ("accept", "application/xml"), ("accept-encoding", "gzip"))
                #expect(raw.body == stored, "\(type)")
                let wrapped = try tree(try await get(location, ("accept", Self.xml)))
                #expect(wrapped["data"]?.attributes["value"] == Data(stored).base64EncodedString())
            }
        }
    }

    @Test func theSignatureCoversTheBytesAsSent() async throws {
        let server = try SharedServer.server
        let packed = try Gzip.compress(Self.patient)
        for (signed, status) in [(packed, 201), (Self.patient, 401)] {
            let head = try server.head(
                "POST", "/fhir/Patient", server.own, [("content-type", Self.xml), Self.gzip],
                length: packed.count, digest: Digest.sha256(signed))
            #expect(try await server.exchange(head + packed).status == status)
        }
    }

    @Test func gzipRequestsAreDecodedWithinLimits() async throws {
        // Two members, written by Python's gzip module.
        let members = try #require(
            Data(
                base64Encoded: "H4sIAAAAAAACA6tWKkotzi8tSk4NqSxIVbICAK7s/68QAAAA"
                    + "H4sIAAAAAAACA1MKSCzJTM0rUaoFAEIDOKEKAAAA"))
        let valid = [UInt8](members)
        let megabyte = try Gzip.compress([UInt8](repeating: 0x20, count: 1 << 20))
        let cases: [([UInt8], Int)] = [
            (valid, 201), (valid + megabyte, 201), (valid.dropLast(), 400), (valid + [1, 2], 400),
            (Self.patient, 400), (valid + repeatElement(megabyte, count: 32).joined(), 413),
        ]
        for (body, status) in cases {
            let answer = try await post("/fhir/Patient", body, type: Self.json, [Self.gzip])
            #expect(answer.status == status, "\(answer.text)")
        }
        let refused = [
            try await post("/fhir/Patient", valid, [("content-encoding", "br")]),
            try await post("/fhir/Binary", valid, [Self.gzip, ("upload-complete", "?0")]),
            try await post("/api/v1/tokens", valid, [Self.gzip]),
            try await post("/fhir/Patient", Self.patient, [("cairn-stamp", "AA")]),
        ]
        #expect(refused.map(\.status) == [415, 415, 415, 415])
    }

    @Test func largeFHIRResponsesAreCompressed() async throws {
        let plain = try await get("/fhir/metadata", ("accept-encoding", "gzip;q=0, br"))
        let packed = try await get("/fhir/metadata", ("accept-encoding", "deflate, gzip"))
        #expect(plain.headers["content-encoding"] == nil)
        #expect(packed.headers["content-encoding"] == "gzip")
        #expect([plain, packed].allSatisfy { $0.headers["vary"] == "Accept-Encoding" })
        #expect(try Gzip.decompress(packed.body, limitBytes: 1 << 24) == plain.body)
        for path in ["/fhir/Patient/absent", "/api/v1/openapi.json"] {
            let answer = try await get(path, ("accept-encoding", "gzip"))
            #expect(answer.headers["content-encoding"] == nil, "\(path)")
        }
    }

    @Test func ndjsonIsCompressedAsItStreams() async throws {
        final class Sink: ResponseBodyWriter, Sendable {
            let bytes = Mutex<[UInt8]>([])
            func write(_ buffer: ByteBuffer) { bytes.withLock { $0 += [UInt8](buffer: buffer) } }
            func finish(_ trailingHeaders: HTTPFields?) {}
        }
        let pieces = (0..<3).map { _ in (0..<50_000).map { _ in UInt8.random(in: 0...255) } }
        let file = Response.file(
            mediaType: "application/fhir+ndjson", status: .ok, headers: [:],
            body: ResponseBody(contentsOf: pieces.map { ByteBuffer(bytes: $0) }))
        let head = HTTPRequest(
            method: .get, scheme: nil, authority: nil, path: nil,
            headerFields: [.acceptEncoding: "gzip"])
        let response = try await ResponseEncoding(head, RequestTarget("/fhir/a")).encode(file)
        #expect(response.headers[.contentLength] == nil)
        let sink = Sink()
        try await response.body.write(sink)
        let content = try Gzip.decompress(sink.bytes.withLock { $0 }, limitBytes: 1 << 20)
        #expect(content.elementsEqual(pieces.joined()))
    }
}
