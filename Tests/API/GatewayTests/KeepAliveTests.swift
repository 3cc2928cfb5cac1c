import Foundation
import Testing

/// Several requests on one connection.
@Suite(.serialized, .sharedServer) struct KeepAliveTests {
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
        let answers = try await pipeline([
            request("POST /fhir/Patient", body: request("GET /fhir/Patient")),
            request("GET /livez"),
        ])
        #expect(answers.map(\.status) == [401, 200])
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

    @Test(arguments: ["/livez", "/fhir/metadata"])
    func aConnectionClosesAfterItsLastResponse(path: String) async throws {
        let text = request("GET \(path)", "Connection: close") + request("GET /livez")
        let (answer, rest) = try await TestSocket.with(port: SharedServer.server.port) { socket in
            try socket.write(Array(text.utf8))
            return (try socket.readResponse(), try socket.readToEnd())
        }
        #expect(answer.status == 200 && rest.isEmpty)
    }
}
