import Crypto
import Foundation
import Identity
import LedgerCore
import TestSupport
import Testing

/// Authorization by POST, introspection with an access token, and narrower scopes on refresh.
extension ApplicationTests {
    private static func post(
        _ stage: Stage, _ path: String, _ form: String, _ headers: [(String, String)]
    ) async throws -> TestResponse {
        try await stage.server.send(
            "POST", path, as: TestServer.Credential.none,
            headers: [("content-type", "application/x-www-form-urlencoded")] + headers,
            body: Array(form.utf8))
    }

    @Test func aPatientAuthorisesAnApplicationInHerLanguage() async throws {
        let stage = try await Stage.make()
        let key = WalletKey.generate()
        try stage.register([Self.application])
        let person = try await stage.server.enrol(key, roles: [.patient])
        _ = try await Stage.create(
            stage.server, "Patient",
            #","identifier":[{"system":"urn:cairn:person","value":"\#(person)"}]"#)
        let scope = "openid offline_access patient/Patient.rs patient/CarePlan.cruds user/*.rs"
        let path = "/oauth/request?\(try stage.question(["scope": scope]))"
        for (tag, allow) in [("es", "Permitir"), ("hi", "अनुमति दें"), ("ar", "سماح")] {
            let page = try await stage.server.send(
                "GET", path, as: .wallet(key), headers: [("accept-language", tag)]
            ).text
            let main = try #require(page.firstMatch(of: /(?s)<main.*<\/main>/)).0
            #expect(main.contains(">\(allow)<"))
            guard tag != "es" else { continue }
            // Only the application's name and host are in Latin letters.
            let text = main.replacing(/<[^>]*>|Charts|[a-z.]+\.example/, with: "")
            #expect(!text.contains(/[A-Za-z]/), "\(text)")
        }
    }

    private static func token(_ response: TestResponse) throws -> String {
        try #require(response.json["access_token"] as? String, "\(response.text)")
    }

    private static func refresh(
        _ stage: Stage, _ response: TestResponse, scope: String
    ) async throws -> TestResponse {
        let token = try #require(response.json["refresh_token"] as? String, "\(response.text)")
        return try await stage.ask(
            "/oauth/token", ["grant_type": "refresh_token", "refresh_token": token, "scope": scope])
    }

    @Test func authorizationAcceptsACrossSiteForm() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let discovery = try await stage.server.send("GET", "/fhir/.well-known/smart-configuration")
        #expect((discovery.json["capabilities"] as? [String])?.contains("authorize-post") == true)
        func authorize(_ form: String) async throws -> TestResponse {
            try await Self.post(
                stage, "/oauth/authorize", form,
                [("origin", "https://app.example"), ("sec-fetch-site", "cross-site")])
        }
        let good = try stage.question()
        let accepted = try await authorize("\(good)&nonce=a b\r\n#")
        #expect(accepted.status == 200 && accepted.headers["set-cookie"] == nil)
        let next = try #require(accepted.headers["refresh"]?.dropFirst("0; url=".count))
        #expect(next.hasPrefix("/oauth/request?") && next.hasSuffix("&nonce=a%20b%0D%0A%23"))
        let page = try await stage.server.send("GET", String(next), as: .wallet(stage.nurse))
        #expect(page.text.contains(#"data-do="allow""#), "\(page.text)")

        let long = String(repeating: "n", count: 16_000)
        for form in [try stage.question(["aud": ""]), "\(good)&aud=x", "\(good)&nonce=\(long)"] {
            let refused = try await authorize(form)
            let location = refused.headers["location"] ?? ""
            #expect(refused.status == 303, "\(refused.text)")
            #expect(location.hasPrefix("\(Self.redirect)&error=invalid_request&"))
        }
        let unregistered = try stage.question(["redirect_uri": "https://other.example/"])
        for form in [unregistered, "", "\(good)&nonce=%zz"] {
            let refused = try await authorize(form)
            #expect(refused.status == 400 && refused.headers["location"] == nil, "\(form)")
        }
    }

    @Test func introspectionAcceptsAnAccessToken() async throws {
        let stage = try await Stage.make()
        let key = P384.Signing.PrivateKey()
        let jwk = SignedJWT.jwk(key.publicKey.x963Representation, "P-384")
        func register(_ registration: String) throws {
            let service = OAuthClient(
                id: "imaging", name: "Imaging", redirects: [], launch: nil,
                person: "\(stage.person)",
                keys: try JWKSet(json: Array(#"{"keys":[\#(jwk)]}"#.utf8)).keys,
                registration: registration)
            try stage.register([Self.application, service])
        }
        func introspect(_ token: String, _ bearer: String) async throws -> TestResponse {
            try await Self.post(
                stage, "/oauth/introspect", "token=\(token)",
                [("authorization", "Bearer \(bearer)")])
        }
        try register("first")
        let assertion = try SignedJWT.assertion(
            of: "imaging", for: "\(stage.base)/oauth/token", id: UUID().uuidString,
            expiresSeconds: Int64(stage.server.clock() / 1_000) + 240, key: key)
        let service = try Self.token(
            try await stage.ask(
                "/oauth/token",
                [
                    "grant_type": "client_credentials", "scope": "system/Patient.r",
                    "client_assertion_type": ClientAssertion.type, "client_assertion": assertion,
                ]))
        let app = try Self.token(try await stage.exchange(try await stage.code()))
        #expect(try await introspect(app, service).json["client_id"] as? String == "app")
        // A public client sees only its own tokens.
        #expect(try await introspect(app, app).json["active"] as? Bool == true)
        #expect(try await introspect(service, app).text == #"{"active":false}"#)

        let holder = P256.Signing.PrivateKey()
        let bound = try Self.token(
            try await stage.exchange(
                try await stage.code(), proof: try stage.proof("POST", "/oauth/token", nil, holder))
        )
        let proof = try stage.proof("POST", "/oauth/introspect", bound, holder)
        let proven = try await Self.post(
            stage, "/oauth/introspect", "token=\(app)",
            [("authorization", "DPoP \(bound)"), ("dpop", proof)])
        #expect(proven.json["active"] as? Bool == true, "\(proven.text)")

        try register("second")
        for bearer in ["unknown", try await stage.server.token(), bound, service] {
            let refused = try await introspect(app, bearer)
            #expect(refused.status == 401, "\(refused.text)")
            #expect(refused.headers["www-authenticate"]?.contains("invalid_token") == true)
        }
    }

    @Test func refreshNarrowsTheAccessTokenOnly() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let profile = try await Stage.create(
            stage.server, "Practitioner",
            #","identifier":[{"system":"urn:cairn:person","value":"\#(stage.person)"}]"#)
        let paths = [
            "Patient/\(stage.patient)", "Observation/\(stage.observation)",
            "Practitioner/\(profile)",
        ]
        let granted = "openid fhirUser user/*.read offline_access"
        var tokens = try await stage.exchange(try await stage.code(["scope": granted]))
        for (scope, statuses) in [
            ("user/Patient.r", [200, 403, 403]),
            ("fhirUser user/Observation.rs", [403, 200, 200]),
            ("user/Observation.rs?category=laboratory", [403, 404, 403]),
            ("", [200, 200, 200]),
        ] {
            tokens = try await Self.refresh(stage, tokens, scope: scope)
            let token = try Self.token(tokens)
            let shown = try await stage.ask(
                "/oauth/introspect", ["client_id": "app", "token": token])
            for response in [tokens, shown] {
                #expect(response.json["scope"] as? String == (scope.isEmpty ? granted : scope))
            }
            for (path, status) in zip(paths, statuses) {
                #expect(try await stage.get("/fhir/\(path)", token) == status, "\(scope) \(path)")
            }
        }
    }

    @Test func refreshRejectsAWiderScope() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let granted = "patient/Patient.r patient/Observation.rs?category=laboratory online_access"
        let first = try await stage.exchange(
            try await stage.code(["scope": granted, "launch": stage.patient]))
        for scope in [
            "patient/*.r", "patient/Patient.rs", "user/Patient.r", "patient/Observation.rs",
            "patient/Observation.rs?category=exam", "\(granted) offline_access", "openid", " ",
        ] {
            let refused = try await Self.refresh(stage, first, scope: scope)
            #expect(refused.status == 400, "\(scope)")
            #expect(refused.json["error"] as? String == "invalid_scope", "\(scope)")
        }
        // The refresh token is still unused, and the patient context stays.
        let token = try Self.token(try await Self.refresh(stage, first, scope: "patient/Patient.r"))
        #expect(try await stage.get("/fhir/Patient/\(stage.patient)", token) == 200)
        #expect(try await stage.get("/fhir/Patient/\(stage.other)", token) == 404)
        // Reuse revokes the grant, whatever the scope.
        let reused = try await Self.refresh(stage, first, scope: "user/*.read")
        #expect(reused.json["error"] as? String == "invalid_grant")
        #expect(try await stage.get("/fhir/Patient/\(stage.patient)", token) == 401)
    }
}
