import Crypto
import LedgerCore
import struct LedgerCore.Digest
import TestSupport
import Testing

@testable import Identity

/// How applications prove who they are, by the published examples and against each mistake.
@Suite struct OAuthProofTests {
    static let audience = "https://node.example/oauth/token"
    static let now: Int64 = 1_800_000_000

    /// RFC 7636 appendix B.
    @Test func publishedVerifierHasItsChallenge() {
        let verifier = "dBjftJeZ4CVP-mB92K27uhbUJU1p1r_wW1gFWFOEjXk"
        #expect(PKCE.challenge(verifier) == "E9Melhoa2OwvFrEMTJguCHaoeK1t8URWbuGJSstw-cM")
        #expect(PKCE.challenge(String(verifier.dropLast())) == nil)
        #expect(PKCE.challenge(verifier + "+") == nil)
    }

    /// RFC 9449 sections 6.1 and 7.1.
    @Test func publishedProofHoldsForItsRequestAlone() throws {
        let text =
            "eyJ0eXAiOiJkcG9wK2p3dCIsImFsZyI6IkVTMjU2IiwiandrIjp7Imt0eSI6IkVDIiwieCI6Imw4dEZyaHgt"
            + "MzR0VjNoUklDUkRZOXpDa0RscEJoRjQyVVFVZldWQVdCRnMiLCJ5IjoiOVZFNGpmX09rX282NHpiVFRsY3VO"
            + "SmFqSG10NnY5VERWclUwQ2R2R1JEQSIsImNydiI6IlAtMjU2In19."
            + "eyJqdGkiOiJlMWozVl9iS2ljOC1MQUVCIiwiaHRtIjoiR0VUIiwiaHR1IjoiaHR0cHM6Ly9yZXNvdXJjZS5l"
            + "eGFtcGxlLm9yZy9wcm90ZWN0ZWRyZXNvdXJjZSIsImlhdCI6MTU2MjI2MjYxOCwiYXRoIjoiZlVIeU8ycjJa"
            + "M0RaNTNFc05yV0JiMHhXWG9hTnk1OUlpS0NBcWtzbVFFbyJ9."
            + "2oW9RP35yRqzhrtNP86L-Ey71EOptxRimPPToA1plemAgR6pxHF8y6-yqyVnmcw6Fy1dqd-jfxSYoMxhAJpL"
            + "jA"
        let url = "https://resource.example.org/protectedresource"
        let token = "Kz~8mXK1EalYznwH-LC-1fBAo.4Ljp~zsPE_NeO.gxU"
        let proof = try DPoPProof(text, method: "GET", url: url, token: token)
        let thumbprint = Base64.encodeURL(proof.key.bytes)
        #expect(thumbprint == "0ZcOCORZNYy-DWpqq30jZyJGHTN0d2HglBV3uiguA4I")
        #expect(proof.id == "e1j3V_bKic8-LAEB" && proof.createdSeconds == 1_562_262_618)
        try proof.requireFresh(nowSeconds: 1_562_262_618 + 300)
        for now in [1_562_262_618 + 301, 1_562_262_618 - 301] as [Int64] {
            #expect(throws: OAuthError.self) { try proof.requireFresh(nowSeconds: now) }
        }
        for (method, url, token) in [
            ("POST", url, token), ("GET", url + "s", token), ("GET", url, token + "x"),
        ] {
            #expect(throws: OAuthError.self) {
                try DPoPProof(text, method: method, url: url, token: token)
            }
        }
        #expect(throws: OAuthError.self) {
            try DPoPProof(
                text.replacing("2oW9RP35", with: "2oW8RP35"), method: "GET", url: url, token: token)
        }
    }

    /// Made by Python's `cryptography`.
    @Test func anAssertionByRSAHolds() throws {
        let key =
            #"{"kty":"RSA","kid":"one","e":"AQAB","n":"qRTVNZXbsM8Ofk4hFq4kTCnwjcw2lbYwdTxyZcHh0uf"#
            + "rErZ464gu9xTCAXx8v039QCtoeDmri2kC15cqlFh5MJ_GXvEo5SwDMWGRyJ3Wng0BgmBnuqKXzbLPtA-QKYD"
            + "HhHeKmIkJYDcBnDr79IepS_OUtHHlBkO50jVIUyZ0iQz9sGcFVury2xwms40m-bvqD-bBI5Fh5w6UOK-UAbG"
            + "KjxOJPv-0Gzo8xwP3gVMd6-AAFNL2FqJAQGKQg8T69RR82b_5cwzUKlT2KyRDeiHyDL2goQViklcVUaMg7FF"
            + #"AJN_2cFOcN599p65etcH37P03bHoq0ccgcYHrrA0IcSGfnQ"}"#
        let text =
            "eyJhbGciOiJSUzM4NCIsInR5cCI6IkpXVCIsImtpZCI6Im9uZSJ9.eyJpc3MiOiJleHBvcnQiLCJzdWIiOiJ"
            + "leHBvcnQiLCJhdWQiOlsiaHR0cHM6Ly9ub2RlLmV4YW1wbGUvb2F1dGgvdG9rZW4iXSwiZXhwIjoxODAwMDA"
            + "wMjQwLCJqdGkiOiJhLTEifQ.FYnfOPeC5vGaMgUXSHjKEeSbOlYOVbUdL476Yk0f7EIhGttdP8BF7WfqsBiM"
            + "mRsYYbVyhQGBc_idqguhJZUX88Ar6TY2ftl0mhUQxn23SYnIhVdOSykopvJc5V09j_sGqeCSvRJvh6UpnqWo"
            + "AEgjqfN_Dy7p40lbACKtefEzUvPwzF1-hhB7vtI7hhgcXN6a4bme2zUglSubdlSjkyL5FVjQIMQadfX9QzME"
            + "AjVcD7A161jTJW9yH0GjI-K8JdEPgbygMW4zQzXMqfUF3TLqM0NBtrnXnjhKTARh9rbpZznkNXhZJ2pEav92"
            + "qOYXJ8sHZc6z4vTMfldBap9ITlSUxA"
        let keys = try keys(key)
        #expect(keys[0].algorithm == "RS384")
        let assertion = try ClientAssertion(text)
        #expect(assertion.client == "export" && assertion.id == "a-1")
        try assertion.check(keys, audience: Self.audience, nowSeconds: Self.now)
        let other = try self.keys(key.replacing(#""kid":"one""#, with: #""kid":"two""#))
        #expect(throws: OAuthError.self) {
            try assertion.check(other, audience: Self.audience, nowSeconds: Self.now)
        }
    }

    @Test func anAssertionHoldsForOneKeyPlaceAndTime() throws {
        let key = P384.Signing.PrivateKey()
        let own = try keys(SignedJWT.jwk(key.publicKey.x963Representation, "P-384"))
        let strange = try keys(
            SignedJWT.jwk(P384.Signing.PrivateKey().publicKey.x963Representation, "P-384"))
        for (keys, audience, expires, holds) in [
            (own, Self.audience, Self.now + 300, true),
            // Of a clock that is half a minute ahead.
            (own, Self.audience, Self.now + 330, true),
            (strange, Self.audience, Self.now + 300, false),
            ([], Self.audience, Self.now + 300, false),
            (own, "https://other.example/oauth/token", Self.now + 300, false),
            (own, Self.audience, Self.now, false), (own, Self.audience, Self.now + 900, false),
        ] as [([JWK], String, Int64, Bool)] {
            let assertion = try ClientAssertion(
                try SignedJWT.assertion(
                    of: "export", for: audience, id: "1", expiresSeconds: expires, key: key))
            let checked: Void? = try? assertion.check(
                keys, audience: Self.audience, nowSeconds: Self.now)
            #expect((checked != nil) == holds, "\(audience) \(expires)")
        }
    }

    /// The algorithm is the key's: a token cannot choose a weaker one, or none.
    @Test func anAssertionCannotChooseItsAlgorithm() throws {
        let key = P384.Signing.PrivateKey()
        let own = try keys(SignedJWT.jwk(key.publicKey.x963Representation, "P-384"))
        let claims =
            #"{"iss":"a","sub":"a","aud":"\#(Self.audience)","exp":\#(Self.now + 60),"jti":"1"}"#
        for algorithm in ["none", "HS384", "RS384", "ES256"] {
            let text = try SignedJWT.make(#"{"alg":"\#(algorithm)"}"#, claims) {
                [UInt8](try key.signature(for: $0).rawRepresentation)
            }
            #expect(throws: OAuthError.self, "\(algorithm)") {
                try ClientAssertion(text).check(
                    own, audience: Self.audience, nowSeconds: Self.now)
            }
        }
    }

    @Test func aPrivateKeyIsNoPublicOne() throws {
        let key = SignedJWT.jwk(P384.Signing.PrivateKey().publicKey.x963Representation, "P-384")
        #expect(try keys(key)[0].algorithm == "ES384")
        #expect(try keys(String(key.dropLast()) + #","d":"AA"}"#)[0].algorithm == nil)
    }

    private func keys(_ key: String) throws -> [JWK] {
        try JWKSet(json: Array(#"{"keys":[\#(key)]}"#.utf8)).keys
    }
}

/// What applications may ask for, and get.
@Suite struct AskedScopesTests {
    @Test(arguments: [
        ("user/*.*", "user * cruds"), ("user/*.read", "user * rs"),
        ("user/*.write", "user * cud"), ("user/Patient.rs", "user Patient rs"),
        ("patient/Observation.crus", "patient Observation crus"), ("system/*.d", "system * d"),
        ("user/*.sr", ""), ("user/*.rr", ""), ("user/*.", ""), ("user/*.rx", ""),
        // More than it says would have to be granted.
        ("user/Observation.cruds?category=laboratory", ""), ("user/*.rs?category=laboratory", ""),
        ("user/Observation.s?category=a/b|laboratory", "user Observation s a/b|laboratory"),
        ("admin/*.read", ""), ("user/*", ""), ("user/.read", ""), ("user/Pa-tient.read", ""),
        ("openid", ""), ("user/*.read/x", ""),
    ]) func aScopeSaysWhatItReaches(_ text: String, _ meaning: String) {
        let grant = TokenScope.Grant(text[...])
        let words = grant.map {
            "\($0.context) \($0.type) \(Self.letters($0.interactions))"
                + ($0.query.map { " \($0.dropFirst("category=".count))" } ?? "")
        }
        #expect((words ?? "") == meaning)
    }

    private static func letters(_ interactions: TokenScope.Interactions) -> String {
        let all: [(String, TokenScope.Interactions)] = [
            ("c", .create), ("r", .read), ("u", .update), ("d", .delete), ("s", .search),
        ]
        return all.filter { interactions.contains($0.1) }.map(\.0).joined()
    }

    @Test func whatIsNotThereIsNotGranted() {
        let text = "launch/patient openid user/*.read patient/*.read system/*.read user/*.read"
        let alone = AskedScopes(text, for: .person(patient: nil))
        #expect(alone.words == ["openid", "user/*.read"] && !alone.isRefreshable)
        let launched = AskedScopes(text + " offline_access", for: .person(patient: "41"))
        #expect(
            launched.words
                == ["launch/patient", "openid", "user/*.read", "patient/*.read", "offline_access"])
        #expect(launched.isRefreshable && launched.isOffline && launched.grants.count == 2)
        // Who somebody is, is told where it is known, and to whom asks for it at all.
        let known = AskedScopes.Context.person(patient: nil, profile: "Practitioner/1")
        #expect(!launched.isProfiled && AskedScopes("fhirUser", for: known).words.isEmpty)
        #expect(AskedScopes("fhirUser openid", for: known).isProfiled)
        #expect(!AskedScopes("online_access", for: known).isOffline)
        let search = "user/Observation.rs?category=laboratory"
        #expect(AskedScopes(search, for: known).words.isEmpty)
        #expect(AskedScopes(search, for: known) { _, _ in true }.words == [search])
        #expect(AskedScopes(text, for: .service).words == ["system/*.read"])
        let many = ["a", "b", "c"].flatMap { letter in
            (1...60).map { "user/\(String(repeating: letter, count: $0)).read" }
        }
        #expect(
            AskedScopes(many.joined(separator: " "), for: .person(patient: nil)).grants.count
                == AskedScopes.grantsMax)
    }

    @Test(arguments: [
        ("https://app.example/back", true), ("http://localhost:8000/back", true),
        ("http://[::1]/", true), ("org.example.app:/back", true), ("http://app.example/", false),
        ("http://localhost.example/", false), ("javascript:alert(1)", false), ("data:x", false),
        ("https://app.example/#x", false), ("http://localhost:x@evil.example/", false), ("", false),
    ]) func peopleAreSentToSafeAddressesAlone(_ text: String, _ isSafe: Bool) {
        #expect(OAuthClient.isAddress(text) == isSafe)
    }

    /// RFC 8252 section 7.3: on a person's own machine an application takes a port that is free.
    @Test func anApplicationOnOnesOwnMachineTakesAnyPort() {
        let client = OAuthClient(
            id: "app", name: "Charts",
            redirects: ["http://127.0.0.1/back", "https://app.example/back"], launch: nil,
            person: nil, keys: [])
        for (address, isTaken) in [
            ("http://127.0.0.1/back", true), ("http://127.0.0.1:51004/back", true),
            ("https://app.example/back", true), ("http://127.0.0.1:51004/", false),
            ("http://localhost:51004/back", false), ("https://app.example:444/back", false),
            ("http://127.0.0.1:80@evil.example/back", false), ("http://127.0.0.1:/back", false),
            ("http://127.0.0.1.evil.example/back", false),
        ] { #expect(client.takes(redirect: address) == isTaken, "\(address)") }
    }

    @Test func browsersNameTheSitesOfApplications() {
        var registry = ClientRegistry()
        registry.clients = [
            OAuthClient(
                id: "app", name: "Charts",
                redirects: [
                    "https://Charts.example:443/back?a=https://b.example", "http://[::1]:3000",
                    "org.example.charts://back",
                ], launch: "https://launch.example/", person: nil, keys: [])
        ]
        for site in ["https://charts.example", "http://[::1]:3000", "http://[::1]:5173"] {
            #expect(registry.hasSite(site), "\(site)")
        }
        for site in [
            "http://charts.example", "https://charts.example:444", "https://charts.example.evil",
            "https://b.example", "https://launch.example", "org.example.charts://back", "null", "",
            "http://localhost:3000", "http://[::1].evil.example",
        ] { #expect(!registry.hasSite(site), "\(site)") }
    }
}

/// Codes and tokens, by a clock of the test.
@Suite struct AuthorizationServerTests {
    static let verifier = String(repeating: "v", count: 43)
    let server = AuthorizationServer()
    let grant = ApplicationGrant(
        person: .test(1), scope: TokenScope(client: "app", grants: [], patient: nil), words: ["a"])
    let key = Digest.sha256([1])

    private func code(_ nowMs: UInt64 = 1) throws -> String {
        try server.authorize(
            grant, challenge: try #require(PKCE.challenge(Self.verifier)), redirect: "https://a",
            isRefreshable: true, nowMs: nowMs)
    }

    private func exchange(
        _ code: String, verifier: String = verifier, redirect: String = "https://a",
        client: String = "app", key: Digest? = nil, nowMs: UInt64 = 2
    ) throws(OAuthError) -> IssuedTokens {
        try server.exchange(
            code: code, verifier: verifier, redirect: redirect, client: client, key: key,
            nowMs: nowMs)
    }

    private func isOpen(_ token: String, nowMs: UInt64 = 3) -> Bool {
        server.grant(ofAccess: token, nowMs: nowMs) != nil
    }

    @Test func aCodeIsForOneApplicationAndOneUse() throws {
        #expect(throws: OAuthError.self) {
            try exchange(try code(), verifier: String(repeating: "w", count: 43))
        }
        #expect(throws: OAuthError.self) { try exchange(try code(), redirect: "https://b") }
        #expect(throws: OAuthError.self) { try exchange(try code(), client: "other") }
        #expect(throws: OAuthError.self) { try exchange(try code(), nowMs: 60_001) }
        #expect(throws: OAuthError.self) { try exchange("x") }
        // A clock that is set back does not bring the old ones to life.
        let used = try code(60_002)
        let issued = try exchange(used, nowMs: 60_003)
        #expect(isOpen(issued.access, nowMs: 60_004) && !isOpen(used, nowMs: 60_004))
        // Somebody has a copy: all ends.
        #expect(throws: OAuthError.self) { try exchange(used, nowMs: 60_005) }
        #expect(!isOpen(issued.access, nowMs: 60_006))
    }

    @Test func aRefreshTokenThatComesAgainEndsEverything() throws {
        let first = try exchange(try code())
        let old = try #require(first.refresh)
        let second = try server.refresh(old, client: "app", key: nil, nowMs: 3)
        #expect(isOpen(first.access) && isOpen(second.access))
        let kept = try #require(second.refresh)
        #expect(!isOpen(old) && !isOpen(kept))
        #expect(throws: OAuthError.self) {
            try server.refresh(old, client: "app", key: nil, nowMs: 4)
        }
        #expect(!isOpen(first.access, nowMs: 5) && !isOpen(second.access, nowMs: 5))
        let last = try #require(second.refresh)
        #expect(throws: OAuthError.self) {
            try server.refresh(last, client: "app", key: nil, nowMs: 6)
        }
    }

    @Test(arguments: [0, 1]) func aRefreshWhoseAnswerWasLostCanBeRepeated(kept: Int) throws {
        let first = try exchange(try code())
        let answers = try [3, 4].map {
            try server.refresh(try #require(first.refresh), client: "app", key: nil, nowMs: $0)
        }
        let next = try server.refresh(
            try #require(answers[kept].refresh), client: "app", key: nil, nowMs: 5)
        #expect(isOpen(next.access, nowMs: 6))
        // Whoever holds the other answer is not the client.
        let other = try #require(answers[1 - kept].refresh)
        #expect(throws: OAuthError.self) {
            try server.refresh(other, client: "app", key: nil, nowMs: 7)
        }
        #expect(!isOpen(next.access, nowMs: 8))
    }

    @Test func earlierTokensKeepTheirEnd() throws {
        let first = try exchange(try code())
        let old = try #require(first.refresh)
        let second = try server.refresh(old, client: "app", key: nil, nowMs: 60_000)
        #expect(isOpen(first.access, nowMs: first.grant.endsMs - 1))
        #expect(!isOpen(first.access, nowMs: first.grant.endsMs))
        #expect(throws: OAuthError.self) {
            try server.refresh(old, client: "app", key: nil, nowMs: first.grant.endsMs)
        }
        #expect(!isOpen(second.access, nowMs: first.grant.endsMs))
    }

    @Test func tokensKeepTheirKeyAndTheirEnd() throws {
        let bound = try exchange(try code(), key: key)
        #expect(server.grant(ofAccess: bound.access, nowMs: 3)?.key == key)
        let refresh = try #require(bound.refresh)
        #expect(throws: OAuthError.self) {
            try server.refresh(refresh, client: "app", key: nil, nowMs: 3)
        }
        // Who proved who they are may come with another key, and not without any.
        let first = try #require(try exchange(try code(), key: key).refresh)
        let other = Digest.sha256([2])
        let next = try server.refresh(first, client: "app", key: other, isProven: true, nowMs: 3)
        #expect(server.grant(ofAccess: next.access, nowMs: 3)?.key == other)
        let third = try #require(next.refresh)
        #expect(throws: OAuthError.self) {
            try server.refresh(third, client: "app", key: nil, isProven: true, nowMs: 3)
        }
        var issued = try exchange(try code())
        #expect(!isOpen(issued.access, nowMs: 10 + AuthorizationServer.accessLifetimeMs))
        // However often it is refreshed, after eight hours it is over.
        let hours = AuthorizationServer.grantLifetimeMs / 3_600_000
        for hour in 1..<hours {
            issued = try server.refresh(
                try #require(issued.refresh), client: "app", key: nil, nowMs: hour * 3_600_000)
        }
        let last = try #require(issued.refresh)
        #expect(throws: OAuthError.self) {
            try server.refresh(last, client: "app", key: nil, nowMs: hours * 3_600_000 + 1)
        }
        // A clock that was hours ahead, and is right again, keeps no application out.
        issued = try exchange(try code())
        #expect(isOpen(issued.access))
        #expect(!isOpen(issued.access, nowMs: 10 + AuthorizationServer.accessLifetimeMs))
    }

    @Test func whoEndsATokenMustHaveIt() throws {
        let issued = try exchange(try code())
        try server.end(issued.access, client: "other")
        let end = issued.access.hasSuffix("A") ? "B" : "A"
        try server.end(String(issued.access.dropLast()) + end, client: "app")
        #expect(isOpen(issued.access))
        try server.end(try #require(issued.refresh), client: "app")
        #expect(!isOpen(issued.access))
    }

    @Test func oneApplicationCannotTakeAllTheRoom() throws {
        let first = try server.issue(grant, nowMs: 1)
        #expect(first.refresh == nil)
        for step in 1..<UInt64(AuthorizationServer.grantsPerClientMax) {
            _ = try server.issue(grant, nowMs: 1 + step)
        }
        #expect(isOpen(first.access, nowMs: 100))
        _ = try server.issue(grant, nowMs: 101)
        #expect(!isOpen(first.access, nowMs: 102))
    }
}
