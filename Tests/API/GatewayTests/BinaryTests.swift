import Foundation
import Identity
import LedgerCore
import Testing

/// Files over a live socket.
@Suite(.serialized, .sharedServer) struct BinaryTests {
    private static let pdf = [("content-type", "application/pdf")]

    /// Whoever sends many files at once, and none to its end, keeps nobody else from it.
    @Test func slowFilesLeaveRoomForOthers() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        _ = try await server.enrol(key, roles: [.nurse])
        let token = TestServer.Credential.token(try await server.token(as: .wallet(key)))
        let head = try server.head("POST", "/fhir/Binary", token, Self.pdf, length: 1_000_000)
        let slow = try (0..<32).map { _ in
            let socket = try TestSocket(port: server.port)
            // More than two chunks: from then on a pack grows.
            try socket.write(head + [UInt8](repeating: 7, count: 140_000))
            return socket
        }
        let file = [UInt8](repeating: 7, count: 400_000)
        for _ in 0..<3 {
            let created = try await server.send(
                "POST", "/fhir/Binary", headers: Self.pdf, body: file)
            #expect(created.status == 201)
        }
        withExtendedLifetime(slow) {}
    }

    @Test func aFileComesBackWholeAndInRanges() async throws {
        let server = try SharedServer.server
        let bytes = (0..<3_000_001).map { UInt8(truncatingIfNeeded: $0 &* 31 >> 3) }
        let created = try await server.send(
            "POST", "/fhir/Binary", headers: Self.pdf, body: bytes)
        #expect(created.status == 201)
        let location = try #require(created.headers["location"])
        let path = String(location.dropLast("/_history/1".count))
        let whole = try await server.send("GET", path)
        #expect(whole.body == bytes)
        #expect(whole.headers["content-type"] == "application/pdf")
        #expect(whole.headers["content-disposition"] == "attachment")
        #expect(whole.headers["accept-ranges"] == "bytes")
        for (asked, range) in [
            ("bytes=0-0", 0..<1), ("bytes=65535-65536", 65_535..<65_537),
            ("bytes=2999999-", 2_999_999..<3_000_001), ("bytes=-5", 2_999_996..<3_000_001),
            ("bytes=1048570-9223372036854775807", 1_048_570..<3_000_001),
            ("BYTES=2999990-99999999999999999999999", 2_999_990..<3_000_001),
        ] {
            let part = try await server.send("GET", path, headers: [("range", asked)])
            #expect(part.status == 206)
            #expect(part.body == Array(bytes[range]))
            #expect(
                part.headers["content-range"]
                    == "bytes \(range.lowerBound)-\(range.upperBound - 1)/3000001")
        }
        for start in ["3000001", "99999999999999999999999"] {
            let range = [("range", "bytes=\(start)-")]
            let beyond = try await server.send("GET", path, headers: range)
            #expect(beyond.status == 416)
            #expect(beyond.headers["content-range"] == "bytes */3000001")
        }
        #expect(try await server.send("GET", location).body == bytes)
        let stale = try await server.send(
            "GET", path, headers: [("range", "bytes=0-0"), ("if-range", "W/\"9\"")])
        #expect(stale.status == 200)
        let resource = try await server.send(
            "GET", path, headers: [("accept", "application/fhir+json")])
        #expect(resource.json["contentType"] as? String == "application/pdf")
        let data = (resource.json["data"] as? String).flatMap { Data(base64Encoded: $0) }
        #expect(data.map { [UInt8]($0) } == bytes)
        #expect(!resource.text.prefix(1_000).contains("SUBSETTED"))
        // In a Bundle it has no data, and says so.
        let id = String(path.suffix(32))
        let found = try await server.send("GET", "/fhir/Binary?_id=\(id)")
        #expect(found.text.contains("SUBSETTED") && !found.text.contains("\"data\""))
        let head = try await server.send("HEAD", path)
        #expect(head.headers["content-length"] == "3000001")
        #expect(head.body.isEmpty)
    }

    @Test func aBinaryResourceServesItsData() async throws {
        let server = try SharedServer.server
        let json =
            "{\"resourceType\":\"Binary\",\"contentType\":\"text/plain\",\"data\":\"aGVq\"}"
        let created = try await server.send("POST", "/fhir/Binary", json: json)
        #expect(created.status == 201)
        let id = try #require(created.json["id"] as? String)
        let data = try await server.send("GET", "/fhir/Binary/\(id)")
        #expect(data.text == "hej")
        #expect(data.headers["content-type"] == "text/plain")
        let part = try await server.send(
            "GET", "/fhir/Binary/\(id)", headers: [("range", "bytes=1-2")])
        #expect(part.status == 206 && part.text == "ej")
        #expect(part.headers["content-range"] == "bytes 1-2/3")
        let resource = try await server.send(
            "GET", "/fhir/Binary/\(id)", headers: [("accept", "application/fhir+json")])
        #expect(resource.json["data"] as? String == "aGVq")
    }

    /// The body decides, not which of JSON's media types it is sent under.
    @Test(arguments: ["application/json", "application/fhir+json"], [false, true])
    func onlyABinaryResourceIsUnwrapped(type: String, chunked: Bool) async throws {
        let server = try SharedServer.server
        let token = TestServer.Credential.token(try await server.token())
        let patient = #"{"resourceType":"Patient"}"#
        let binary = #"{"data":"aGVq","contentType":"text/plain","resourceType":"Binary"}"#
        for (json, content, contentType) in [
            (binary, "hej", "text/plain"), (patient, patient, type),
        ] {
            let framing = chunked ? [("transfer-encoding", "chunked")] : []
            let head = try server.head(
                "POST", "/fhir/Binary", token, [("content-type", type)] + framing,
                length: chunked ? nil : json.count)
            let body = chunked ? "\(String(json.count, radix: 16))\r\n\(json)\r\n0\r\n\r\n" : json
            let created = try await server.exchange(head + body.utf8)
            #expect(created.status == 201, "\(created.text)")
            let read = try await server.send("GET", try #require(created.headers["location"]))
            #expect(read.text == content && read.headers["content-type"] == contentType)
        }
    }

    @Test func jsonTooLongForAResourceIsAFile() async throws {
        let server = try SharedServer.server
        let json = [("content-type", "application/json")]
        let long = Array("[1]".utf8) + [UInt8](repeating: 0x20, count: 32 << 20)
        #expect(
            try await server.send("PUT", "/fhir/Binary/long", headers: json, body: long).status
                == 201)
        let head = try await server.send("HEAD", "/fhir/Binary/long")
        #expect(head.headers["content-length"] == String(long.count))
        // A Binary resource of that length is refused as soon as it shows.
        let start = try server.head(
            "POST", "/fhir/Binary", .token(try await server.token()), json, length: long.count)
        let resource = Array(#"{ "resourceType": "Binary","#.utf8) + long.suffix(2_000)
        #expect(try await server.exchange(start + resource).status == 413)
    }

    /// Whoever finds a sealed file, or searches records of its patient, is told that nobody here
    /// reads it.
    @Test func aSealedFileIsLabelled() async throws {
        let server = try SharedServer.server
        let type = "application/vnd.cairn.sealed"
        let created = try await server.send(
            "POST", "/fhir/Binary", headers: [("content-type", type)], body: [1, 2, 3])
        let location = try #require(created.headers["location"])
        let path = String(location.dropLast("/_history/1".count))
        let file = try await server.send("GET", path)
        #expect(file.body == [1, 2, 3] && file.headers["content-type"] == type)
        let resource = try await server.send(
            "GET", path, headers: [("accept", "application/fhir+json")])
        let labels = (resource.json["meta"] as? [String: Any])?["security"] as? [[String: Any]]
        #expect(labels?.first?["code"] as? String == "MASKED", "\(resource.text)")

        let patient = try await server.send(
            "POST", "/fhir/Patient", json: #"{"resourceType":"Patient"}"#)
        let id = try #require(patient.json["id"] as? String)
        let document = #"""
            {"resourceType":"DocumentReference","status":"current",
            "subject":{"reference":"Patient/\#(id)"},
            "content":[{"attachment":{"contentType":"\#(type)","url":"Binary/1"}}]}
            """#
        #expect(
            try await server.send("POST", "/fhir/DocumentReference", json: document).status == 201)
        let found = try await server.send("GET", "/fhir/Observation?patient=\(id)")
        #expect(found.json["total"] as? Int == 0)
        let entries = try #require(found.json["entry"] as? [[String: Any]])
        #expect(entries.count == 1)
        #expect((entries[0]["search"] as? [String: Any])?["mode"] as? String == "outcome")
        let outcome = entries[0]["resource"] as? [String: Any]
        let issue = (outcome?["issue"] as? [[String: Any]])?.first
        #expect(issue?["severity"] as? String == "information")
        #expect(issue?["code"] as? String == "suppressed")
    }

    @Test func aKeyUsedForOtherBytesIsRefused() async throws {
        let server = try SharedServer.server
        let key = ("idempotency-key", "upload-\(UInt64.random(in: 0 ... .max))")
        let bytes = (0..<200_000).map { UInt8(truncatingIfNeeded: $0 &* 7 >> 2) }
        func send(_ bytes: [UInt8], _ type: String = "image/png") async throws -> TestResponse {
            try await server.send(
                "POST", "/fhir/Binary", headers: [("content-type", type), key], body: bytes)
        }
        let first = try await send(bytes)
        #expect(first.status == 201)
        let height = try server.height
        let again = try await send(bytes)
        #expect(again.status == 201 && again.headers["location"] == first.headers["location"])
        var last = bytes
        last[199_999] ^= 1
        for other in [last, Array(bytes.dropLast()), bytes + [0], []] {
            let answer = try await send(other)
            #expect(answer.status == 422 && answer.isOutcome)
        }
        #expect(try await send(bytes, "image/gif").status == 422)
        #expect(try server.height == height)
    }

    @Test func aFileUnderTheClientsIDHasVersions() async throws {
        let server = try SharedServer.server
        for (text, status) in [("one", 201), ("two", 200)] {
            let answer = try await server.send(
                "PUT", "/fhir/Binary/scan-1", headers: Self.pdf, body: Array(text.utf8))
            #expect(answer.status == status)
        }
        #expect(try await server.send("GET", "/fhir/Binary/scan-1").text == "two")
        #expect(try await server.send("GET", "/fhir/Binary/scan-1/_history/1").text == "one")
        let empty = try await server.send(
            "PUT", "/fhir/Binary/scan-2", headers: Self.pdf, body: [])
        #expect(empty.status == 201)
        #expect(try await server.send("GET", "/fhir/Binary/scan-2").body.isEmpty)
    }

    @Test(arguments: [false, true])
    func anUploadThatBreaksOffStoresNothing(chunked: Bool) async throws {
        let server = try SharedServer.server
        let height = try server.height
        let token = try await server.token()
        var head = String(
            decoding: try server.head(
                "POST", "/fhir/Binary", .token(token), Self.pdf, length: chunked ? nil : 1_000_000),
            as: UTF8.self)
        if chunked {
            head.removeLast()
            head += "transfer-encoding: chunked\r\n\r\n186A0\r\n"
        }
        let bytes = Array(head.utf8) + [UInt8](repeating: 7, count: 100_000)
        try await TestSocket.with(port: server.port) { socket in
            try socket.write(bytes)
            try socket.hangUp()
        }
        #expect(try server.height == height)
        #expect(try await server.send("GET", "/livez").status == 200)
    }
}
