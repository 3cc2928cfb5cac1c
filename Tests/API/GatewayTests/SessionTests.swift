import FeatureKit
import Foundation
import HTTPKit
import HTTPTypes
import Identity
import LedgerCore
import NodeSupport
import TestSupport
import Testing

/// Log-in links and browser sessions, over a live socket.
@Suite(.serialized, .sharedServer) struct SessionTests {
    /// What a browser has after logging in.
    struct Browser {
        let server: TestServer
        /// `name=secret`.
        let cookie: String
        let guardToken: String

        func send(
            _ method: String, _ path: String, _ headers: [(String, String)] = []
        ) async throws -> TestResponse {
            try await server.send(
                method, path, as: TestServer.Credential.none,
                headers: [("cookie", cookie)] + headers)
        }
    }

    static func link(_ server: TestServer, as credential: TestServer.Credential? = nil)
        async throws -> String
    {
        let answer = try await server.send(
            "POST", "/console/links", as: credential ?? server.own, body: Array("{}".utf8))
        #expect(answer.status == 200)
        let path = try #require(answer.json["path"] as? String)
        #expect(path.hasPrefix("/#login="))
        return String(path.dropFirst("/#login=".count))
    }

    static func use(
        _ token: String, _ server: TestServer, _ headers: [(String, String)] = []
    ) async throws -> TestResponse {
        try await server.send(
            "POST", "/console/session", as: TestServer.Credential.none, headers: headers,
            body: Array(#"{"token":"\#(token)"}"#.utf8))
    }

    static func browser(
        _ server: TestServer, as credential: TestServer.Credential? = nil
    ) async throws -> Browser {
        let answer = try await use(try await link(server, as: credential), server)
        #expect(answer.status == 204)
        let set = try #require(answer.headers["set-cookie"])
        let cookie = String(set.prefix { $0 != ";" })
        let page = try await server.send(
            "GET", "/network", as: TestServer.Credential.none, headers: [("cookie", cookie)])
        let mark = "<meta name=\"guard\" content=\""
        let html = String(decoding: page.body, as: UTF8.self)
        let start = try #require(html.range(of: mark)?.upperBound)
        return Browser(
            server: server, cookie: cookie, guardToken: String(html[start...].prefix { $0 != "\"" })
        )
    }

    @Test func aLinkWorksOnce() async throws {
        let server = try SharedServer.server
        let token = try await Self.link(server)
        #expect(try await Self.use(token, server).status == 204)
        let again = try await Self.use(token, server)
        #expect(again.status == 401)
        #expect(again.headers["set-cookie"] == nil)
        #expect(try await Self.use(String(repeating: "A", count: 43), server).status == 401)
    }

    /// Sends what a page would send of a passkey's answer.
    ///
    /// - Parameter alter: what the browser or the device says otherwise.
    static func logIn(
        _ device: SoftAuthenticator, as person: Identifier, to challenge: String,
        _ server: TestServer, alter: (inout SoftAuthenticator.Answer) -> Void = { _ in }
    ) async throws -> TestResponse {
        let drawn = try #require(Hex.decode(challenge))
        let signed = try device.stamp(intent: .zero, purpose: .author) {
            $0.challenge = Domain.logIn.digest(drawn).bytes
            alter(&$0)
        }
        let said = try #require(signed.webauthn)
        let body = [
            ("challenge", challenge), ("person", "\(person)"),
            ("data", Hex.encode(said.authenticatorData)),
            ("client", Hex.encode(said.clientDataJSON)),
            ("signature", Hex.encode(signed.signature)),
        ].map { #""\#($0)":"\#($1)""# }.joined(separator: ",")
        return try await server.send(
            "POST", "/console/passkey", as: TestServer.Credential.none,
            body: Array("{\(body)}".utf8))
    }

    @Test func aPasskeyLogsInOnceForEachChallenge() async throws {
        let server = try SharedServer.server
        let device = try SoftAuthenticator()
        let key = WalletKey.generate()
        let person = try await server.enrol(key, roles: [.nurse])
        let other = try await server.enrol(.generate(), roles: [.nurse])
        var command = WirePeopleCommand()
        command.addKey.person = person.bytes.field
        command.addKey.key = try device.publicKey().wire
        try await server.govern(command, version: 2, with: key)
        func challenge() async throws -> String {
            let answer = try await server.send(
                "GET", "/console/challenge", as: TestServer.Credential.none)
            return try #require(answer.json["challenge"] as? String)
        }
        let first = try await challenge()
        let good = try await Self.logIn(device, as: person, to: first, server)
        #expect(good.status == 204 && good.headers["set-cookie"] != nil)
        let again = try await Self.logIn(device, as: person, to: first, server)
        #expect(again.status == 403 && again.headers["set-cookie"] == nil)
        #expect(
            try await Self.logIn(device, as: other, to: try await challenge(), server).status
                == 403)
        let elsewhere = try await Self.logIn(
            device, as: person, to: try await challenge(), server,
            alter: { $0.origin = "https://evil.example" })
        #expect(elsewhere.status == 403)
        // What the node drew, signed as it is, could be the digest of a stamp.
        let bare = try await challenge()
        let drawn = try #require(Hex.decode(bare))
        let plain = try await Self.logIn(
            device, as: person, to: bare, server,
            alter: { $0.challenge = Digest.sha256(drawn).bytes })
        #expect(plain.status == 403)
        // Bad answers use nothing up, so that no stranger can keep people out.
        #expect(try await Self.logIn(device, as: person, to: bare, server).status == 204)
    }

    @Test func theCookieIsOutOfReachOfScriptsAndOtherSites() async throws {
        let server = try SharedServer.server
        let plain = try await Self.use(try await Self.link(server), server)
        let set = try #require(plain.headers["set-cookie"])
        #expect(set.hasPrefix("cairn-\(server.node.identity.node.description.prefix(8))="))
        #expect(set.hasSuffix("; Path=/; HttpOnly; SameSite=Strict; Max-Age=28800"))
        let secure = try await Self.use(
            try await Self.link(server), server, [("x-forwarded-proto", "https")])
        #expect(secure.headers["set-cookie"]?.hasSuffix("; Secure") == true)
    }

    @Test func anotherSiteCannotBeginASession() async throws {
        let server = try SharedServer.server
        for header in [
            ("origin", "https://evil.example"), ("origin", "null"),
            ("sec-fetch-site", "cross-site"), ("sec-fetch-site", "same-site"),
        ] {
            let token = try await Self.link(server)
            #expect(try await Self.use(token, server, [header]).status == 403)
            // It was not used up.
            let own = [("origin", "http://127.0.0.1:\(server.port)")]
            #expect(try await Self.use(token, server, own).status == 204)
        }
    }

    @Test func aSessionReadsWhatItsPersonMayAndCountsAsTier1() async throws {
        let server = try SharedServer.server
        let browser = try await Self.browser(server)
        #expect(try await browser.send("GET", "/api/v1/people/me").status == 200)
        #expect(try await browser.send("GET", "/fhir/Patient").status == 200)
        let token = try await browser.send(
            "POST", "/api/v1/tokens", [("x-cairn-guard", browser.guardToken)])
        #expect(token.status == 403)
        let link = try await browser.send(
            "POST", "/console/links", [("x-cairn-guard", browser.guardToken)])
        #expect(link.status == 403)
    }

    /// Whoever finds the screen open breaks no glass: it takes a stamp by the person's own key, on
    /// that request, once.
    @Test func anEmergencyTakesMoreThanASession() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let other = WalletKey.generate()
        _ = try await server.enrol(key, roles: [.nurse])
        _ = try await server.enrol(other, roles: [.nurse])
        let browser = try await Self.browser(server, as: .wallet(key))
        func open(_ stamp: String?, at path: String = "/api/v1/emergencies") async throws -> Int {
            try await server.send(
                "POST", path, as: TestServer.Credential.none,
                headers: [("cookie", browser.cookie), ("x-cairn-guard", browser.guardToken)]
                    + (stamp.map { [("cairn-own-key", $0)] } ?? []),
                body: Array("identifier=nobody&name=Ada&reason=unconscious".utf8)
            ).status
        }
        func stamp(_ key: WalletKey, on path: String = "/api/v1/emergencies") throws -> String {
            var random = SystemRandomNumberGenerator()
            let made = "\(server.clock() / 1_000).\(Identifier(using: &random))"
            let stamp = try EStamp(
                intent: Domain.ownKey.digest(Array("POST \(path) \(made)".utf8)),
                purpose: .author, signingWith: key.signingKey)
            return "\(made).\(Hex.encode(Wire.encode(stamp.wire)))"
        }
        #expect(try await open(nil) == 403)
        #expect(try await open(try stamp(other)) == 403)
        #expect(try await open(try stamp(key, on: "/api/v1/tokens")) == 403)
        let good = try stamp(key)
        #expect(try await open(good) == 201)
        #expect(try await open(good) == 403)
        // It says nothing of the body, and so is no signature of other requests.
        let token = "/api/v1/tokens"
        #expect(try await open(try stamp(key, on: token), at: token) == 403)
    }

    @Test func aChangeNeedsMoreThanTheCookie() async throws {
        let server = try SharedServer.server
        let browser = try await Self.browser(server)
        let right = ("x-cairn-guard", browser.guardToken)
        let refused: [[(String, String)]] = [
            [], [("x-cairn-guard", "")], [("x-cairn-guard", String(repeating: "0", count: 32))],
            [right, ("origin", "https://evil.example")], [right, ("sec-fetch-site", "same-site")],
        ]
        for headers in refused {
            #expect(try await browser.send("DELETE", "/fhir/Patient/1", headers).status == 403)
            #expect(try await browser.send("DELETE", "/console/session", headers).status == 403)
        }
        #expect(try await browser.send("DELETE", "/fhir/Patient/1", [right]).status == 204)
    }

    @Test func anotherSitesScriptReadsNothing() async throws {
        let server = try SharedServer.server
        let browser = try await Self.browser(server)
        for site in ["cross-site", "same-site"] {
            let fetched = try await browser.send(
                "GET", "/fhir/Patient", [("sec-fetch-site", site), ("sec-fetch-mode", "cors")])
            #expect(fetched.status == 403)
        }
        let followed = try await browser.send(
            "GET", "/network", [("sec-fetch-site", "same-site"), ("sec-fetch-mode", "navigate")])
        #expect(followed.status == 200)
        #expect(followed.headers["cross-origin-resource-policy"] == "same-origin")
    }

    @Test func loggingOutEndsIt() async throws {
        let server = try SharedServer.server
        let browser = try await Self.browser(server)
        let out = try await browser.send(
            "DELETE", "/console/session", [("x-cairn-guard", browser.guardToken)])
        #expect(out.status == 204)
        #expect(out.headers["set-cookie"]?.contains("Max-Age=0") == true)
        #expect(try await browser.send("GET", "/api/v1/people/me").status == 401)
    }

    /// On a ward somebody else sits down at the same screen.
    @Test func aSessionThatNobodyUsesEndsAndSaysWhy() async throws {
        let server = try SharedServer.server
        let browser = try await Self.browser(server)
        defer { server.ahead.turn(toMinutes: 0) }
        let html = [("accept", "text/html")]
        server.ahead.turn(toMinutes: 25)
        #expect(try await browser.send("GET", "/network", html).status == 200)
        server.ahead.turn(toMinutes: 50)
        // Pages follow the ledger with nobody in front of them.
        let followed = try await browser.send("GET", "/api/v1/ledger/main/events?blocks=1")
        #expect(followed.status == 200)
        server.ahead.turn(toMinutes: 56)
        for path in ["/network", "/"] {
            let page = try await browser.send("GET", path, html)
            #expect(page.status == 401)
            #expect(page.text.contains("after being inactive for 30 minutes"), "\(page.text)")
        }
    }

    @Test func revokingTheLastKeyEndsSessionsToo() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let person = try await server.enrol(key, roles: [.nurse])
        let browser = try await Self.browser(server, as: .wallet(key))
        let unused = try await Self.link(server, as: .wallet(key))
        #expect(try await browser.send("GET", "/patients").status == 200)
        var command = WirePeopleCommand()
        command.revokeKey.person = person.bytes.field
        command.revokeKey.key = key.id.bytes.field
        try await server.govern(command)
        #expect(try await browser.send("GET", "/patients").status == 401)
        #expect(try await Self.use(unused, server).status == 401)
    }

    /// A device is lost. Sessions that began with the person's other key stay valid.
    @Test func revokingAKeyEndsItsSessionsTokensAndStreams() async throws {
        let server = try SharedServer.server
        let lost = WalletKey.generate()
        let kept = WalletKey.generate()
        let person = try await server.enrol(lost, roles: [.nurse])
        var command = WirePeopleCommand()
        command.addKey.person = person.bytes.field
        command.addKey.key = try kept.signingKey.publicKey().wire
        try await server.govern(command, with: lost)
        let device = try await Self.browser(server, as: .wallet(lost))
        let other = try await Self.browser(server, as: .wallet(kept))
        let unused = try await Self.link(server, as: .wallet(lost))
        let asked = try await server.send("POST", "/api/v1/tokens", as: .wallet(lost))
        let token = try #require(asked.json["access_token"] as? String, "\(asked.text)")
        #expect(try await server.send("GET", "/patients", as: .token(token)).status == 200)
        let head = try server.head(
            "GET", "/api/v1/ledger/main/events?blocks=3", .none,
            [("cookie", device.cookie), ("connection", "close")])
        let (opened, open) = AsyncStream<Void>.makeStream()
        async let told = TestSocket.with(port: server.port) { socket -> String in
            defer { open.finish() }
            try socket.write(head)
            _ = try socket.readHead()
            open.finish()
            return try socket.readToEnd()
        }
        for await _ in opened {}
        command.revokeKey.person = person.bytes.field
        command.revokeKey.key = lost.id.bytes.field
        try await server.govern(command)
        #expect(try await device.send("GET", "/patients").status == 401)
        #expect(try await server.send("GET", "/patients", as: .token(token)).status == 401)
        #expect(try await Self.use(unused, server).status == 401)
        #expect(try await other.send("GET", "/patients").status == 200)
        // The newest block and the revocation are two; a stream that went on would tell this one.
        _ = try await server.enrol(WalletKey.generate(), roles: [.nurse])
        let lines = try await told
        #expect(lines.contains("retry: 1000"), "\(lines)")
        #expect(lines.components(separatedBy: "event: block").count <= 3, "\(lines)")
    }

    @Test func outsideSampleNetworksALinkIsForOneselfAlone() async throws {
        let server = try SharedServer.server
        let other = try await server.enrol(WalletKey.generate(), roles: [.nurse])
        let answer = try await server.send(
            "POST", "/console/links", body: Array(#"{"person":"\#(other)"}"#.utf8))
        #expect(answer.status == 403)
        let own = #"{"person":"\#(server.wallet.person)"}"#
        #expect(
            try await server.send("POST", "/console/links", body: Array(own.utf8)).status == 200)
    }

    /// Streams do not extend a session, so a page that is left open still times out.
    @Test func idlePageRequestsOnlyEventStreams() async throws {
        let script = try await SharedServer.server.send(
            "GET", "/assets/shell.js", as: TestServer.Credential.none)
        let parts = script.text.components(separatedBy: "/api/").dropFirst()
        #expect(parts.count == 1)
        for part in parts {
            let path = String(part.prefix { !"\"`?".contains($0) })
            guard case .found(let route, _) = RouteTable.standard.match(.get, path: "/api/\(path)")
            else {
                Issue.record("\(path)")
                continue
            }
            #expect(route.operation == "events", "\(path)")
        }
    }

    @Test func browsersGetErrorsAsHTML() async throws {
        let server = try SharedServer.server
        let html = [("accept", "text/html,application/xhtml+xml")]
        let stranger = try await server.send(
            "GET", "/network", as: TestServer.Credential.none, headers: html)
        #expect(stranger.status == 401)
        #expect(String(decoding: stranger.body, as: UTF8.self).contains("log-in link"))
        let browser = try await Self.browser(server)
        let missing = try await browser.send("GET", "/patients/nobody", html)
        #expect(missing.status == 404)
        #expect(missing.headers["content-type"]?.hasPrefix("text/html") == true)
        let logIn = try await server.send(
            "GET", "/", as: TestServer.Credential.none, headers: html)
        #expect(logIn.status == 200)
        #expect(logIn.headers["content-type"]?.hasPrefix("text/html") == true)
        for method in ["GET", "HEAD"] {
            let program = try await server.send(method, "/", as: TestServer.Credential.none)
            #expect(program.status == 401)
        }
        let start = try await browser.send("GET", "/", html)
        #expect(start.status == 303 && start.headers["location"] == "/home")
    }
}
