import Foundation
import Testing

/// Several requests on one connection.
@Suite(.serialized, .sharedServer) struct KeepAliveTests {
    private static let stream = "/api/v1/ledger/main/events"

    private func request(_ line: String, _ fields: String..., body: String = "") -> String {
        let length = body.isEmpty ? [] : ["Content-Length: \(body.utf8.count)"]
        return ([line + " HTTP/1.1", "Host: localhost"] + fields + length + ["", body]).joined(
            separator: "\r\n")
    }

    /// Sends all requests before it reads the first response.
    private func pipeline(_ requests: [String]) async throws -> [TestResponse] {
        try await TestSocket.with(port: SharedServer.server.port) { socket in
            try socket.write(Array(requests.joined().utf8))
            return try requests.map { try socket.readResponse(isHead: $0.hasPrefix("HEAD")) }
        }
    }

    /// The response to a request, after which the server must close.
    private func last(_ request: String) async throws -> TestResponse {
        let text = request + self.request("GET /livez")
        let (answer, rest) = try await TestSocket.with(port: SharedServer.server.port) { socket in
            try socket.write(Array(text.utf8))
            return (try socket.readResponse(), try socket.readToEnd())
        }
        #expect(answer.headers["connection"] == "close" && rest.isEmpty)
        return answer
    }

    @Test func pipelinedRequestsAreAnsweredInOrder() async throws {
        let token = "Authorization: Bearer \(try await SharedServer.server.token())"
        let creates = (0..<30).map {
            request(
                "POST /fhir/Basic", token, "Content-Type: application/fhir+json",
                body: #"{"resourceType":"Basic","code":{"text":"number \#($0)."}}"#)
        }
        let others = [
            "GET /fhir/metadata", "HEAD /livez", "DELETE /fhir/Basic/absent",
            "GET http://localhost/livez",
        ]
        let answers = try await pipeline(others.map { request($0, token) } + creates)
        #expect(answers.prefix(4).map(\.status) == [200, 200, 204, 200])
        #expect(answers[2].headers["content-length"] == nil)
        #expect(answers.allSatisfy { $0.headers["date"]?.hasSuffix(" GMT") == true })
        for (number, answer) in answers.dropFirst(4).enumerated() {
            #expect(answer.status == 201 && answer.text.contains("number \(number)."))
        }
    }

    @Test func noFieldCarriesOverToTheNextRequest() async throws {
        let token = "Bearer \(try await SharedServer.server.token())"
        let line = "GET /fhir/Patient"
        let valid = request(line, "Authorization: \(token)")
        let answers = try await pipeline([
            valid, request(line), valid, request(line, "Authorization: \(token.dropLast())!"),
            valid,
            request(line, "X-Other: \(token)"),
        ])
        #expect(answers.map(\.status) == [200, 401, 200, 401, 200, 401])
    }

    @Test func anUnreadBodyIsNeverTakenForARequest() async throws {
        let answer = try await last(request("POST /fhir/Patient", body: request("GET /livez")))
        #expect(answer.status == 401)
    }

    @Test(arguments: ["Upgrade, HTTP2-Settings", "keep-alive , upgrade"])
    func anOfferToUpgradeIsIgnored(options: String) async throws {
        let token = "Authorization: Bearer \(try await SharedServer.server.token())"
        let offer = "Connection: \(options)\r\nUpgrade: h2c"
        let create = request(
            "POST /fhir/Basic", token, offer, "Content-Type: application/fhir+json",
            body: #"{"resourceType":"Basic","code":{"text":"offered"}}"#)
        let answers = try await pipeline([
            request("GET /livez", offer), create, request("GET /livez", offer),
            request("GET /fhir/Patient"),
        ])
        #expect(answers.map(\.status) == [200, 201, 200, 401])
        #expect(answers[1].text.contains("offered"))
    }

    @Test func aTunnelIsRefusedAndNothingFollowsIt() async throws {
        #expect(try await last(request("CONNECT localhost:1")).status >= 400)
    }

    @Test func anEmptyChunkedBodyIsNoBody() async throws {
        let empty = request("GET /fhir/metadata", "Transfer-Encoding: chunked") + "0\r\n\r\n"
        let answers = try await pipeline([empty, request("GET /livez")])
        #expect(answers.map(\.status) == [200, 200])
    }

    @Test func anUnknownTransferCodingIsRefused() async throws {
        let answer = try await last(request("POST /fhir", "Transfer-Encoding: gzip, chunked"))
        #expect(answer.status == 400 && answer.text.contains("transfer coding"))
    }

    @Test func headStatesNoLengthForAStream() async throws {
        let token = "Authorization: Bearer \(try await SharedServer.server.token())"
        let answers = try await pipeline([
            request("HEAD \(Self.stream)", token), request("HEAD /livez"), request("GET /livez"),
        ])
        #expect(answers.map(\.status) == [200, 200, 200])
        #expect(answers.map { $0.headers["content-length"] } == [nil, "3", "3"])
    }

    @Test func anOldClientGetsNoChunksAndNoSecondResponse() async throws {
        for fields in ["", "Connection: keep-alive\r\n"] {
            #expect(try await last("GET /livez HTTP/1.0\r\n\(fields)\r\n").status == 200)
        }
        let token = "Authorization: Bearer \(try await SharedServer.server.token())"
        let text = request("GET \(Self.stream)", token).replacing("HTTP/1.1", with: "HTTP/1.0")
        let answer = try await pipeline([text])[0]
        #expect(answer.status == 200 && answer.headers["transfer-encoding"] == nil)
    }

    @Test func aMalformedRequestIsRefusedAfterTheOnesBeforeIt() async throws {
        let answers = try await pipeline([request("GET /livez"), "no request\r\n\r\n"])
        #expect(answers.map(\.status) == [200, 400] && answers[1].isOutcome)
    }

    @Test func aHalfClosedClientGetsItsResponse() async throws {
        let text = request("GET /fhir/metadata") + request("GET /livez")
        let statuses = try await TestSocket.with(port: SharedServer.server.port) { socket in
            try socket.write(Array(text.utf8))
            try socket.hangUp()
            return try [socket.readResponse().status, socket.readResponse().status]
        }
        #expect(statuses == [200, 200])
    }

    @Test(arguments: ["/livez", "/fhir/metadata"], ["close", "Close", "TE, close"])
    func aConnectionClosesAfterItsLastResponse(path: String, options: String) async throws {
        #expect(try await last(request("GET \(path)", "Connection: \(options)")).status == 200)
    }
}
