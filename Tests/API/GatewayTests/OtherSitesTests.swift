import FeatureKit
import Foundation
import Identity
import LedgerRuntime
import NodeSupport
import Testing

/// Pages of other sites, as far as a browser asks the node and is told.
extension ApplicationTests {
    private static let site = "https://app.example"
    private static let stranger = "https://evil.example"

    /// Gives a shared server on which an application has pages at ``site``.
    private static func server() throws -> TestServer {
        let server = try SharedServer.server
        var registry = ClientRegistry()
        registry.clients = [
            OAuthClient(
                id: "app", name: "Charts", redirects: [redirect], launch: nil, person: nil,
                keys: [])
        ]
        try Data(try registry.json()).write(
            to: URL(filePath: server.node.configuration.directory.clientsFile))
        return server
    }

    private static func readers(_ answer: TestResponse) -> String? {
        #expect(answer.headers["access-control-allow-credentials"] == nil)
        return answer.headers["access-control-allow-origin"]
    }

    @Test func pagesOfRegisteredApplicationsAloneReachRecords() async throws {
        let server = try Self.server()
        let token = TestServer.Credential.token(try await server.token())
        for (path, credential, status) in [
            ("/fhir/Patient", token, 200), ("/fhir/Patient/none", token, 404),
            ("/fhir/Patient", .none, 401), ("/oauth/token", .none, 401),
        ] {
            for site in [Self.site, Self.stranger] {
                let answer = try await server.send(
                    "GET", path, as: credential, headers: [("origin", site)])
                #expect(answer.status == status, "\(path)")
                #expect(Self.readers(answer) == (site == Self.site ? site : nil), "\(path)")
                #expect(answer.headers["vary"]?.hasSuffix("Origin") == true)
            }
        }
        for path in ["/fhir/metadata", "/fhir/.well-known/smart-configuration"] {
            let answer = try await server.send(
                "GET", path, as: TestServer.Credential.none, headers: [("origin", Self.stranger)])
            #expect(answer.status == 200 && Self.readers(answer) == "*", "\(path)")
        }
    }

    @Test func browsersAskBeforeTheySendWhatAPageWants() async throws {
        let server = try Self.server()
        func ask(_ path: String, _ site: String) async throws -> TestResponse {
            try await server.send(
                "OPTIONS", path, as: TestServer.Credential.none,
                headers: [
                    ("origin", site), ("access-control-request-method", "PUT"),
                    ("access-control-request-headers", "authorization,dpop,if-match,x-request-id"),
                ])
        }
        for path in ["/fhir", "/fhir/Binary", "/fhir/Patient/none", "/oauth/token"] {
            let told = try await ask(path, Self.site)
            #expect(told.status == 204 && Self.readers(told) == Self.site, "\(path)")
            let fields = told.headers["access-control-allow-headers"]?.lowercased()
                .components(separatedBy: ",")
            #expect(fields == ["authorization", "dpop", "if-match", "x-request-id"])
            let refused = try await ask(path, Self.stranger)
            #expect(refused.status == 401 && Self.readers(refused) == nil, "\(path)")
        }
        for path in ["/console/session", "/oauth/request", "/api/v1/tokens", "/patients"] {
            let refused = try await ask(path, Self.site)
            #expect(refused.status == 401 && Self.readers(refused) == nil, "\(path)")
        }
    }

    /// Scripts for browsers do not say which application refreshes its token (fhirclient.js).
    @Test func aRefreshTokenSaysWhoseItIs() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let answer = try await stage.exchange(
            try await stage.code(["scope": "user/Patient.rs online_access"]))
        let first = try #require(answer.json["refresh_token"] as? String, "\(answer.text)")
        func refresh() async throws -> TestResponse {
            try await stage.ask(
                "/oauth/token", ["grant_type": "refresh_token", "refresh_token": first])
        }
        // One with keys proves who it is all the same.
        try stage.register([
            OAuthClient(
                id: "app", name: "Charts", redirects: [Self.redirect], launch: nil, person: nil,
                keys: [], keysURL: TestProvider.keysURL)
        ])
        #expect(try await refresh().json["error"] as? String == "invalid_client")
        try stage.register([Self.application])
        let next = try await refresh()
        let token = try #require(next.json["access_token"] as? String, "\(next.text)")
        #expect(try await stage.get("/fhir/Patient", token) == 200)
        // It comes a second time: somebody has a copy, and all ends.
        #expect(try await refresh().json["error"] as? String == "invalid_grant")
        #expect(try await stage.get("/fhir/Patient", token) == 401)
    }

    /// A hospital's application may run next to the console, where browsers send cookies along.
    @Test func noPageOfAnotherSiteUsesASession() async throws {
        let browser = try await SessionTests.browser(try Self.server())
        let site = [("origin", Self.site), ("sec-fetch-site", "same-site")]
        let read = try await browser.send("GET", "/fhir/Patient", site)
        #expect(read.status == 403 && Self.readers(read) == Self.site)
        let changed = try await browser.send(
            "DELETE", "/console/session", site + [("x-cairn-guard", browser.guardToken)])
        #expect(changed.status == 403 && Self.readers(changed) == nil)
    }
}
