import Crypto
import FeatureKit
@testable import HTTPKit
import HTTPTypes
import Identity
import LedgerCore
import LedgerRuntime
import NIOCore
import NodeSupport
import TestSupport
import Testing

extension AuthenticationTests {
    /// Another member's node gets requests that were signed for it, and could send them on.
    @Test func aSignatureCountsAtTheNodeForWhichItWasMade() async throws {
        let server = try SharedServer.server
        for (authority, status) in [
            ("localhost:\(server.port)", 200), ("127.0.0.1:\(server.port ^ 1)", 401),
            ("clinic.example:\(server.port)", 401), ("127.0.0.1", 401),
        ] {
            let head = try server.head(
                "GET", "/api/v1/people/me", server.own, authority: authority)
            let answer = try await server.exchange(head)
            #expect(answer.status == status, "\(authority)")
            #expect(answer.text.contains("--public-url") == (status == 401), "\(authority)")
        }
    }

    @Test func aNodeKnowsItsOwnAddresses() throws {
        let node = PublicURL(said: "https://records.example.org", host: "node.lan")
        let near = try SocketAddress(ipAddress: "127.0.0.1", port: 8080)
        let far = try SocketAddress(ipAddress: "::ffff:10.0.0.5", port: 8080)
        let web = try SocketAddress(ipAddress: "fd00::5", port: 80)
        for (authority, local) in [
            ("records.example.org", nil), ("Records.Example.org:443", far),
            ("node.lan:8080", far), ("10.0.0.5:8080", far), ("[fd00::5]", web),
            ("[fd00::5]:80", web), ("localhost:8080", near), ("[::1]:8080", near),
        ] as [(String, SocketAddress?)] {
            #expect(node.isOwn(authority, at: local), "\(authority)")
        }
        for (authority, local) in [
            ("records.example.org:8443", far), ("node.lan", far), ("node.lan:8081", far),
            ("localhost:8080", far), ("127.0.0.1:8080", far), ("10.0.0.6:8080", far),
            ("127.evil.example:8080", near), ("localhost:8080", nil),
        ] as [(String, SocketAddress?)] {
            #expect(!node.isOwn(authority, at: local), "\(authority)")
        }
    }

    @Test func aPublishedPortCountsUnderEachLoopbackName() throws {
        let node = PublicURL(said: "http://localhost:8081", host: "0.0.0.0")
        let inner = try SocketAddress(ipAddress: "172.18.0.2", port: 8080)
        let all = [
            "localhost:8081", "127.0.0.1:8081", "localhost:8080", "localhost", "a.test:8081",
        ]
        #expect(all.filter { node.isOwn($0, at: inner) } == ["localhost:8081", "127.0.0.1:8081"])
    }

    /// Links and cookies are for https where the operator said so, whatever the proxy says.
    @Test func configuredHTTPSURLOverridesTheRequestScheme() {
        let node = PublicURL(said: "https://records.example.org", host: "node.lan")
        for (authority, url) in [
            ("records.example.org", "https://records.example.org"),
            ("Records.Example.org", "https://records.example.org"),
            ("node.lan:8080", "http://node.lan:8080"),
        ] {
            let head = HTTPRequest(method: .get, scheme: "http", authority: authority, path: "/")
            #expect(node.seen(head) == url)
        }
    }

    /// nginx sends its upstream's address as `Host`, unless it is told otherwise.
    @Test func thePublicURLDecidesLinksBehindAnyProxy() async throws {
        let base = "https://records.example.org"
        try await TestServer.withStop(publicURL: base) { server, _ in
            let made = try await server.send(
                "POST", "/fhir/Patient", json: #"{"resourceType":"Patient"}"#)
            #expect(made.headers["location"]?.hasPrefix("\(base)/fhir/Patient/") == true)
            for (authority, status) in [("records.example.org", 200), ("other.example", 401)] {
                let signed = try server.head(
                    "GET", "/fhir/Patient", server.own, authority: authority)
                let forwarded = String(decoding: signed, as: UTF8.self)
                    .replacing("host: \(authority)", with: "host: 127.0.0.1:\(server.port)")
                let found = try await server.exchange(Array(forwarded.utf8))
                #expect(
                    found.status == status && !found.text.contains("127.0.0.1"), "\(found.text)")
                #expect(found.text.contains("\"fullUrl\":\"\(base)/fhir/") == (status == 200))
            }
        }
    }

    @Test func otherContainersGetNoLinksToLoopback() {
        let node = PublicURL(said: "http://localhost:8081", host: "clinic")
        let origins = ["127.0.0.1:8080", "clinic:8080"].map {
            node.origin(HTTPRequest(method: .get, scheme: "http", authority: $0, path: "/"))
        }
        #expect(origins == ["http://localhost:8081", "http://clinic:8080"])
    }

    /// Applications generate their own keys. New keys gain no replay cache entries beyond the quota
    /// of the person who authorized the application.
    @Test func dpopKeysShareThePersonsReplayCacheQuota() throws {
        let server = try SharedServer.server
        let authenticator = Authenticator(
            routes: .standard, people: server.node.people, home: server.node.identity.member,
            tokens: server.node.secrets.verifier,
            replays: ReplayGuard(startSeconds: 0, capacity: 4), sessions: Sessions(),
            cookie: SessionCookie(node: server.node.identity.node), audience: "",
            address: PublicURL(said: nil, host: "localhost"),
            directory: server.node.configuration.directory)
        var registry = ClientRegistry()
        registry.clients = [ApplicationTests.application]
        try FileSystem.writePrivate(
            try registry.json(), to: server.node.configuration.directory.clientsFile)
        let now = server.clock()
        func read() throws {
            let key = P256.Signing.PrivateKey()
            let url = "http://localhost:1/fhir/Patient"
            func proof(_ token: String?) throws -> String {
                try SignedJWT.proof(
                    "GET", url, token: token, id: "1", createdSeconds: Int64(now / 1_000), key: key)
            }
            let thumbprint = try DPoPProof(try proof(nil), method: "GET", url: url, token: nil).key
            let grant = ApplicationGrant(
                person: server.wallet.person,
                scope: TokenScope(client: "app", grants: [], patient: nil), words: [],
                key: thumbprint)
            let token = try authenticator.applications.issue(grant, nowMs: now).access
            var head = HTTPRequest(
                method: .get, scheme: "http", authority: "localhost:1", path: "/fhir/Patient")
            head.headerFields[.authorization] = "DPoP \(token)"
            head.headerFields[.dpop] = try proof(token)
            _ = try authenticator.authenticate(head, at: nil, nowMs: now)
        }
        try read()
        let refused = #expect(throws: NodeError.self) { try read() }
        #expect(refused?.code == .busy)
    }

    /// However many people another member enrols, local users can still sign requests.
    @Test func anotherMembersPeopleShareOneReplayCacheQuota() async throws {
        let server = try SharedServer.server
        let keys = [WalletKey.generate(), WalletKey.generate()]
        for key in keys { _ = try await server.enrol(key, roles: [.nurse]) }
        let local = try SocketAddress(ipAddress: "127.0.0.1", port: 1)
        let authority = "127.0.0.1:1"
        let path = "/api/v1/people/me"
        let now = server.clock()
        let identity = server.node.identity
        for home in [identity.member, identity.node] {
            let authenticator = Authenticator(
                routes: .standard, people: server.node.people, home: home,
                tokens: server.node.secrets.verifier,
                replays: ReplayGuard(startSeconds: 0, capacity: 4), sessions: Sessions(),
                cookie: SessionCookie(node: identity.node), audience: "",
                address: PublicURL(said: nil, host: "localhost"),
                directory: server.node.configuration.directory)
            func ask(_ key: WalletKey) throws {
                var random = SystemRandomNumberGenerator()
                let signed = try RequestSigner.sign(
                    SignedRequestParts(
                        method: "GET", authority: authority, path: path, query: nil, headers: []),
                    contentDigest: nil, key: key, createdSeconds: Int64(now / 1_000),
                    nonce: Identifier(using: &random))
                var head = HTTPRequest(
                    method: .get, scheme: "http", authority: authority, path: path)
                for (name, value) in signed {
                    let field = try #require(HTTPField.Name(name))
                    head.headerFields[field] = value
                }
                _ = try authenticator.authenticate(head, at: local, nowMs: now)
            }
            try ask(keys[0])
            if home == identity.member {
                try ask(keys[1])
            } else {
                let refused = #expect(throws: NodeError.self) { try ask(keys[1]) }
                #expect(refused?.code == .busy)
            }
        }
    }
}
