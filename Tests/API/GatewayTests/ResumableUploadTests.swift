import Foundation
import Identity
import LedgerCore
import TestSupport
import Testing

/// Files in several requests, over a live socket: draft-ietf-httpbis-resumable-upload.
@Suite(.serialized, .sharedServer) struct ResumableUploadTests {
    private static let part = ("content-type", "application/partial-upload")

    private static func bytes(_ count: Int) -> [UInt8] {
        var random = SeededGenerator(seed: 41)
        return random.bytes(count)
    }

    /// Begins an upload without a body, and gives its path.
    private func begin(
        _ server: TestServer, as credential: TestServer.Credential? = nil,
        _ method: String = "POST", _ path: String = "/fhir/Binary",
        _ headers: [(String, String)] = []
    ) async throws -> String {
        let begun = try await server.send(
            method, path, as: credential,
            headers: [("content-type", "image/tiff"), ("upload-complete", "?0")] + headers)
        #expect(begun.status == 201 && begun.headers["upload-complete"] == "?0")
        #expect(begun.headers["upload-limit"]?.hasPrefix("max-size=68719476736, max-age=") == true)
        return try #require(begun.headers["location"])
    }

    private func append(
        _ server: TestServer, _ path: String, as credential: TestServer.Credential? = nil,
        _ bytes: ArraySlice<UInt8>, isLast: Bool, at offset: Int? = nil
    ) async throws -> TestResponse {
        try await server.send(
            "PATCH", path, as: credential,
            headers: [
                Self.part, ("upload-offset", String(offset ?? bytes.startIndex)),
                ("upload-complete", isLast ? "?1" : "?0"),
            ], body: Array(bytes))
    }

    private func offset(
        _ server: TestServer, _ path: String, as credential: TestServer.Credential? = nil
    ) async throws -> Int? {
        let status = try await server.send("HEAD", path, as: credential)
        #expect(status.status == 204 && status.headers["cache-control"] == "no-store")
        return status.headers["upload-offset"].flatMap { Int($0) }
    }

    @Test(arguments: [false, true])
    func partsBecomeOneFile(isSigned: Bool) async throws {
        let server = try SharedServer.server
        let who: TestServer.Credential =
            isSigned ? .wallet(server.wallet.defaultKey) : .token(try await server.token())
        let file = Self.bytes(9_000_001)
        let path = try await begin(
            server, as: who, "POST", "/fhir/Binary", [("upload-length", "9000001")])
        #expect(try await offset(server, path, as: who) == 0)
        for range in [0..<100, 100..<70_000, 70_000..<8_500_000] {
            let answer = try await append(server, path, as: who, file[range], isLast: false)
            #expect(answer.status == 204 && answer.headers["upload-complete"] == "?0")
            #expect(answer.headers["upload-offset"] == String(range.upperBound))
            #expect(try await offset(server, path, as: who) == range.upperBound)
        }
        let wrong = try await append(server, path, as: who, file[100..<200], isLast: false)
        #expect(wrong.status == 409 && wrong.headers["upload-offset"] == "8500000")
        #expect(wrong.headers["upload-complete"] == "?0")
        let done = try await append(server, path, as: who, file[8_500_000...], isLast: true)
        #expect(done.status == 201 && done.headers["upload-complete"] == "?1")
        let location = try #require(done.headers["location"])
        let read = try await server.send("GET", location)
        #expect(read.body == file && read.headers["content-type"] == "image/tiff")
        // Whoever missed the answer gets it again.
        let after = try await server.send("HEAD", path, as: who)
        #expect(after.headers["upload-complete"] == "?1")
        #expect(after.headers["upload-offset"] == "9000001")
        let again = try await append(server, path, as: who, [], isLast: true, at: 9_000_001)
        #expect(again.status == 201 && again.headers["location"] == location)
        #expect(again.headers["idempotency-replayed"] == "true")
        let more = try await append(server, path, as: who, [1], isLast: false, at: 9_000_001)
        #expect(more.status == 409 && more.headers["upload-complete"] == "?1")
    }

    /// One request announces that it can be resumed, and breaks off. More is sent than buffers
    /// hold.
    @Test func aBrokenRequestIsGoneOnWith() async throws {
        let server = try SharedServer.server
        let token = TestServer.Credential.token(try await server.token())
        let file = Self.bytes(24 << 20)
        let head = try server.head(
            "POST", "/fhir/Binary", token,
            [("content-type", "image/tiff"), ("upload-complete", "?1")], length: file.count)
        let known = try await TestSocket.with(port: server.port) { socket in
            try socket.write(head)
            let known = try socket.readResponse()
            try socket.write(Array(file[..<(20 << 20)]))
            return known
        }
        #expect(known.status == 104)
        let path = try #require(known.headers["location"])
        let came = try #require(try await offset(server, path, as: token))
        #expect((1 << 20...20 << 20).contains(came), "\(came)")
        let done = try await append(server, path, as: token, file[came...], isLast: true)
        #expect(done.status == 201)
        #expect(try await server.send("GET", try #require(done.headers["location"])).body == file)
    }

    /// Of a part whose bytes are signed nothing counts before all of it was there, as signed.
    @Test func signedPartsCountWhole() async throws {
        let server = try SharedServer.server
        let file = Self.bytes(300_000)
        let path = try await begin(server)
        #expect(try await append(server, path, file[..<1_000], isLast: false).status == 204)
        let headers = [Self.part, ("upload-offset", "1000"), ("upload-complete", "?0")]
        let rest = Array(file[1_000...])
        var altered = rest
        altered[200_000] ^= 1
        for body in [altered, Array(rest[..<200_000])] {
            let head = try server.head(
                "PATCH", path, .wallet(server.wallet.defaultKey), headers, length: rest.count,
                digest: Digest.sha256(rest))
            let status = try await TestSocket.with(port: server.port) { socket in
                try socket.write(head + body)
                return body.count == rest.count ? try socket.readResponse().status : 0
            }
            #expect(status == (body.count == rest.count ? 401 : 0))
            #expect(try await offset(server, path) == 1_000)
        }
        let done = try await append(server, path, file[1_000...], isLast: true)
        #expect(done.status == 201)
        #expect(try await server.send("GET", try #require(done.headers["location"])).body == file)
    }

    @Test func whatIsNotAsItShouldBeIsRefused() async throws {
        let server = try SharedServer.server
        let path = try await begin(server)
        let complete = ("upload-complete", "?0")
        let zero = ("upload-offset", "0")
        for (status, headers) in [
            (415, [("content-type", "image/tiff"), zero, complete]), (400, [Self.part, complete]),
            (400, [Self.part, zero]), (400, [Self.part, zero, ("upload-complete", "1")]),
            (400, [Self.part, ("upload-offset", "-1"), complete]),
            (400, [Self.part, zero, ("upload-complete", "?1"), ("upload-length", "5")]),
        ] {
            let answer = try await server.send("PATCH", path, headers: headers, body: [1, 2])
            #expect(answer.status == status, "\(headers) \(answer.text)")
        }
        #expect(try await offset(server, path) == 0)
        let unknown = String(path.dropLast(32)) + String(repeating: "0", count: 32)
        #expect(try await append(server, unknown, [1], isLast: false, at: 0).status == 404)
        #expect(try await server.send("HEAD", unknown).status == 404)
        let keyed = try await server.send(
            "POST", "/fhir/Binary",
            headers: [("content-type", "image/tiff"), complete, ("idempotency-key", "one")])
        #expect(keyed.status == 400)
        let huge = try await server.send(
            "POST", "/fhir/Binary",
            headers: [("content-type", "image/tiff"), complete, ("upload-length", "68719476737")])
        #expect(huge.status == 413)
        // More than was told: nobody knows which bytes are the file's.
        let short = try await begin(
            server, "POST", "/fhir/Binary", [("upload-length", "2")])
        let over = try await append(server, short, [1, 2, 3], isLast: false)
        #expect(over.status == 400 && over.headers["upload-complete"] == "?1")
        #expect(try await server.send("HEAD", short).status == 404)
        let limits = try await server.send("OPTIONS", "/fhir/Binary")
        #expect(limits.status == 204)
        #expect(limits.headers["upload-limit"] == "max-size=68719476736, max-age=604800")
    }

    @Test func anUploadIsItsAuthorsAndCanBeCancelled() async throws {
        let server = try SharedServer.server
        let path = try await begin(server)
        let key = WalletKey.generate()
        _ = try await server.enrol(key, roles: [.nurse])
        for method in ["HEAD", "DELETE"] {
            #expect(try await server.send(method, path, as: .wallet(key)).status == 404)
        }
        #expect(
            try await append(server, path, as: .wallet(key), [1], isLast: true).status == 404)
        #expect(try await append(server, path, [1, 2], isLast: false).status == 204)
        #expect(try await server.send("DELETE", path).status == 204)
        #expect(try await server.send("HEAD", path).status == 404)
        #expect(try await server.send("DELETE", path).status == 404)
    }

    /// Both are to be the first version under one id; the later one is told so and ends.
    @Test func theSecondOfTwoUnderOneIDIsRefused() async throws {
        let server = try SharedServer.server
        let name = "/fhir/Binary/twice-\(UInt32.random(in: 0 ... .max))"
        let first = try await begin(server, "PUT", name)
        let second = try await begin(server, "PUT", name)
        #expect(try await append(server, first, [1], isLast: true, at: 0).status == 201)
        let late = try await append(server, second, [2], isLast: true, at: 0)
        #expect(late.status == 409 && late.headers["upload-complete"] == "?1")
        #expect(try await server.send("HEAD", second).status == 404)
        #expect(try await server.send("GET", name).body == [1])
        let next = try await begin(server, "PUT", name)
        #expect(try await append(server, next, [3], isLast: true, at: 0).status == 200)
        #expect(try await server.send("GET", name).body == [3])
    }
}
