import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Synchronization
import TestSupport
import Testing

/// A service with accounts, as far as a node talks to it: its code is the ID token itself. And a
/// place where an application publishes its keys.
enum TestProvider {
    static let keysURL = "https://export.example/keys"
    static let keys = Mutex("")

    static let transport: OutsideTransport = {
        var transport = OutsideTransport { _, _, form, _, authorization in
            let fields = String(decoding: form, as: UTF8.self).components(separatedBy: "&")
            // As many do, it takes a secret in `Authorization` alone.
            let secret = "Basic \(Data("cairn:a%2Fb".utf8).base64EncodedString())"
            guard authorization == secret || fields.contains("client_id=cairn"),
                !fields.contains(where: { $0.hasPrefix("client_secret=") })
            else { return OutsideAnswer(status: 401, body: []) }
            let code = fields.first { $0.hasPrefix("code=") }?.dropFirst("code=".count) ?? ""
            return OutsideAnswer(status: 200, body: Array(#"{"id_token":"\#(code)"}"#.utf8))
        }
        transport.read = { url, _ in
            OutsideAnswer(
                status: url == keysURL ? 200 : 404, body: Array(keys.withLock { $0 }.utf8))
        }
        return transport
    }()
}

extension ApplicationTests {
    /// What an application asks somebody for whom the log-in page stands there first.
    private static func waitingQuestion(_ server: TestServer) async throws -> String {
        var registry = ClientRegistry()
        registry.clients = [
            OAuthClient(
                id: "app", name: "Charts", redirects: ["https://app.example/back"], launch: nil,
                person: nil, keys: [])
        ]
        try Data(try registry.json()).write(
            to: URL(filePath: server.node.configuration.directory.clientsFile))
        let question =
            "client_id=app&redirect_uri=https://app.example/back&response_type=code&scope=openid"
            + "&code_challenge=x&code_challenge_method=S256"
            + "&aud=http://127.0.0.1:\(server.port)/fhir"
        let page = try await server.send(
            "GET", "/oauth/request?\(question)", as: TestServer.Credential.none,
            headers: [("accept", "text/html")])
        #expect(page.status == 401)
        let link = "/console/account?\(question.replacingOccurrences(of: "&", with: "&amp;"))\""
        #expect(page.text.contains(link), "\(page.text)")
        return question
    }

    /// It takes no key of theirs, ends with their last role, and leads back to what an application
    /// asked them before.
    @Test func staffLogInWithTheirWorkAccount() async throws {
        let server = try SharedServer.server
        let nurse = try await server.enrol(nil, roles: [.nurse])
        let accounts =
            #"{"issuer":"https://id.example","authorize":"https://id.example/go","#
            + #""token":"https://id.example/token","client":"cairn","#
            + #""secret":"a/b","accounts":{"n1":"\#(nurse)"}}"#
        try Data(accounts.utf8).write(
            to: URL(filePath: server.node.configuration.directory.accountsFile))
        let none = TestServer.Credential.none
        let question = try await Self.waitingQuestion(server)
        let strange = try await server.send("GET", "/console/account?client_id=other", as: none)
        #expect(strange.status == 400)
        let left = try await server.send("GET", "/console/account?\(question)", as: none)
        #expect(left.status == 303)
        let place = try #require(left.headers["location"])
        #expect(place.hasPrefix("https://id.example/go?"))
        let items = URLComponents(string: place)?.queryItems ?? []
        let asked = Dictionary(
            items.map { ($0.name, $0.value ?? "") }, uniquingKeysWith: { first, _ in first })
        let state = try #require(asked["state"])
        let nonce = try #require(asked["nonce"])
        let cookie = try #require(left.headers["set-cookie"]).prefix { $0 != ";" }

        func back(
            _ changes: [String: Any] = [:], state: String, cookie: String
        ) async throws -> TestResponse {
            let claims: [String: Any] = [
                "iss": "https://id.example", "sub": "n1", "aud": "cairn", "nonce": nonce,
                "exp": server.clock() / 1_000 + 60,
            ]
            let text = try JSONSerialization.data(withJSONObject: claims.merging(changes) { $1 })
            let token = SignedJWT.make("{}", String(decoding: text, as: UTF8.self)) { _ in [0] }
            return try await server.send(
                "GET", "/console/account/back?code=\(token)&state=\(state)", as: none,
                headers: [("cookie", cookie)])
        }

        for change in [
            ["iss": "https://evil.example"], ["aud": "other"], ["nonce": "other"], ["exp": 1],
        ] as [[String: Any]] {
            let refused = try await back(change, state: state, cookie: String(cookie))
            #expect(refused.status == 503, "\(change)")
        }
        #expect(try await back(["sub": "n2"], state: state, cookie: String(cookie)).status == 403)
        // Somebody else's answer, put into this browser.
        #expect(try await back(state: "other", cookie: String(cookie)).status == 400)
        #expect(try await back(state: state, cookie: "x=y").status == 400)

        let entered = try await back(state: state, cookie: String(cookie))
        #expect(entered.status == 200, "\(entered.text)")
        #expect(entered.headers["refresh"] == "0; url=/oauth/request?\(question)")
        let session = try #require(entered.headers["set-cookie"]).prefix { $0 != ";" }
        let oneself = try await server.send(
            "GET", "/api/v1/people/me", as: none, headers: [("cookie", String(session))])
        #expect(oneself.json["id"] as? String == "\(nurse)")
        // Nobody tells this node when the account ends.
        let lasting = question.replacing("openid", with: "openid%20offline_access")
        let page = try await server.send(
            "GET", "/oauth/request?\(lasting)", as: none, headers: [("cookie", String(session))])
        #expect(page.text.contains("after eight hours"), "\(page.text)")
        var command = WirePeopleCommand()
        command.revokeRole.person = nurse.bytes.field
        command.revokeRole.role = Role.nurse.rawValue
        try await server.govern(command)
        let after = try await server.send(
            "GET", "/api/v1/people/me", as: none, headers: [("cookie", String(session))])
        #expect(after.status == 401)
    }

    /// A login that is cancelled at the identity provider is not reported as a timeout.
    @Test func accessDeniedByTheIdentityProviderIsReported() async throws {
        let server = try SharedServer.server
        let accounts =
            #"{"issuer":"https://id.example","authorize":"https://id.example/go","#
            + #""token":"https://id.example/token","client":"cairn","accounts":{}}"#
        try Data(accounts.utf8).write(
            to: URL(filePath: server.node.configuration.directory.accountsFile))
        let none = TestServer.Credential.none
        let left = try await server.send("GET", "/console/account", as: none)
        let items = URLComponents(string: left.headers["location"] ?? "")?.queryItems
        let state = try #require(items?.first { $0.name == "state" }?.value)
        let cookie = try #require(left.headers["set-cookie"]).prefix { $0 != ";" }
        let back = try await server.send(
            "GET", "/console/account/back?error=access_denied&state=\(state)", as: none,
            headers: [("cookie", String(cookie))])
        #expect(back.status == 403 && back.text.contains("refused the login"), "\(back.text)")
    }
}
