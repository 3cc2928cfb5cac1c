import Crypto
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import TestSupport
import Testing

/// Applications that a nurse authorizes, and a backend service, over a live socket.
@Suite(.serialized, .sharedServer) struct ApplicationTests {
    static let verifier = String(repeating: "v", count: 43)
    static let redirect = "https://app.example/back?from=here"

    static func form(_ fields: [String: String]) -> String {
        fields.map { name, value in
            "\(name)=\(value.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? "")"
        }.joined(separator: "&")
    }

    static let application = OAuthClient(
        id: "app", name: "Charts", redirects: [redirect], launch: nil, person: nil, keys: [])

    @Test func applicationIsLimitedToItsGrantedScopes() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let answer = try await stage.exchange(
            try await stage.code(["scope": "user/Patient.read fhirUser online_access"]))
        #expect(answer.status == 200 && answer.headers["cache-control"] == "no-store")
        #expect(answer.headers["pragma"] == "no-cache")
        #expect(answer.json["scope"] as? String == "user/Patient.read online_access")
        let token = try #require(answer.json["access_token"] as? String)
        #expect(try await stage.get("/fhir/Patient/\(stage.patient)", token) == 200)
        #expect(try await stage.get("/fhir/Observation/\(stage.observation)", token) == 403)
        let listed = try await stage.server.send(
            "GET", "/fhir/Observation?_summary=count", as: .token(token))
        #expect(listed.status == 403)
        #expect(listed.headers["www-authenticate"]?.contains("insufficient_scope") == true)
        for (method, path, rest) in [
            ("POST", "Patient", ""), ("POST", "Basic", #","code":{"text":"x"}"#),
            ("PUT", "Patient/\(stage.patient)", #","id":"\#(stage.patient)""#),
        ] {
            let type = path.prefix { $0 != "/" }
            let written = try await stage.server.send(
                method, "/fhir/\(path)", as: .token(token),
                json: #"{"resourceType":"\#(type)"\#(rest)}"#)
            #expect(written.status == 403, "\(method) \(path)")
        }
        for path in ["/api/v1/people/me", "/patients", "/api/v1/genesis"] {
            #expect(try await stage.get(path, token) == 403, "\(path)")
        }

        let refresh = try #require(answer.json["refresh_token"] as? String)
        let again = ["grant_type": "refresh_token", "client_id": "app", "refresh_token": refresh]
        let second = try await stage.ask("/oauth/token", again)
        let newer = try #require(second.json["access_token"] as? String)
        #expect(try await stage.get("/fhir/Patient", token) == 200)
        #expect(try await stage.get("/fhir/Patient", newer) == 200)
        let own = ["client_id": "app", "token": newer]
        let shown = try await stage.ask("/oauth/introspect", own)
        #expect(shown.json["active"] as? Bool == true)
        #expect(try await stage.ask("/oauth/revoke", own).status == 200)
        for ended in [token, newer] { #expect(try await stage.get("/fhir/Patient", ended) == 401) }
        let gone = try await stage.ask("/oauth/introspect", own)
        #expect(gone.json["active"] as? Bool == false)
    }

    /// A search in a scope limits reads and searches; and the nurse says who she is.
    @Test func anApplicationReadsWhatMatchesAndLearnsWhoLetItIn() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let profile = try await Stage.create(
            stage.server, "Practitioner",
            #","identifier":[{"system":"urn:cairn:person","value":"\#(stage.person)"}]"#)
        let result = try await Stage.create(
            stage.server, "Observation",
            #","status":"final","code":{"text":"x"},"#
                + #""category":[{"coding":[{"code":"laboratory"}]}]"#)
        let scope = "openid fhirUser user/Observation.rs?category=laboratory"
        let answer = try await stage.exchange(
            try await stage.code(["scope": scope, "nonce": "n-1"]))
        #expect(answer.json["scope"] as? String == scope, "\(answer.text)")
        let parts = (answer.json["id_token"] as? String ?? "").split(separator: ".")
        let claims = try #require(parts.count == 3 ? Base64.decodeURL(String(parts[1])) : nil)
        let said = try #require(
            try JSONSerialization.jsonObject(with: Data(claims)) as? [String: Any])
        for (name, value) in [
            ("iss", stage.base), ("aud", "app"), ("nonce", "n-1"), ("sub", "\(stage.person)"),
            ("fhirUser", "\(stage.base)/fhir/Practitioner/\(profile)"),
        ] { #expect(said[name] as? String == value) }

        let token = try #require(answer.json["access_token"] as? String)
        #expect(try await stage.get("/fhir/Observation/\(result)", token) == 200)
        #expect(try await stage.get("/fhir/Observation/\(stage.observation)", token) == 404)
        let both = "\(result),\(stage.observation)"
        let listed = try await stage.server.send(
            "GET", "/fhir/Observation?_id=\(both)&_summary=count", as: .token(token))
        #expect(listed.json["total"] as? Int == 1, "\(listed.text)")
        for place in ["/.well-known/openid-configuration", "/fhir/.well-known/smart-configuration"]
        {
            let read = try await stage.server.send("GET", place, as: TestServer.Credential.none)
            #expect(read.json["issuer"] as? String == stage.base, "\(read.text)")
        }
    }

    /// Whoever opens an application by itself says for whom.
    @Test func staffChooseThePatientOfAnApplication() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        // Many are patients here as well.
        var command = WirePeopleCommand()
        command.grantRole.person = stage.person.bytes.field
        command.grantRole.role = Role.patient.rawValue
        try await stage.server.govern(command)
        let question = try stage.question(["scope": "launch/patient patient/*.read"])
        let asked = try await stage.server.send(
            "GET", "/oauth/request?\(question)", as: .wallet(stage.nurse))
        #expect(asked.text.contains("&amp;launch=\(stage.patient)\""), "\(asked.text)")
        let next = try await stage.server.send(
            "GET", "/oauth/request?\(question)&launch=\(stage.patient)", as: .wallet(stage.nurse))
        #expect(next.text.contains(#"data-do="allow""#), "\(next.text)")
    }

    /// Parents use applications for their children, and find no other patient.
    @Test func guardianIsOfferedOnlyTheirWardAtLaunch() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let guardian = WalletKey.generate()
        let person = try await stage.server.enrol(guardian, roles: [.guardian])
        _ = try await Stage.create(
            stage.server, "RelatedPerson",
            #","patient":{"reference":"Patient/\#(stage.patient)"},"period":{"end":"2099"},"#
                + #""relationship":[{"coding":[{"code":"GUARD"}]}],"#
                + #""identifier":[{"system":"urn:cairn:person","value":"\#(person)"}]"#)
        let question = try stage.question(["scope": "launch/patient patient/*.read"])
        let asked = try await stage.server.send(
            "GET", "/oauth/request?\(question)", as: .wallet(guardian))
        #expect(asked.text.contains("&amp;launch=\(stage.patient)\""), "\(asked.text)")
        #expect(!asked.text.contains("launch=\(stage.other)"), "\(asked.text)")
    }

    /// Opened from a patient's page it has that patient, and writes of nobody else.
    @Test func aLaunchReachesOnePatient() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let answer = try await stage.exchange(
            try await stage.code(["scope": "launch patient/*.cruds", "launch": stage.patient]))
        #expect(answer.json["patient"] as? String == stage.patient)
        let token = try #require(answer.json["access_token"] as? String)
        #expect(try await stage.get("/fhir/Patient/\(stage.patient)", token) == 200)
        #expect(try await stage.get("/fhir/Observation/\(stage.observation)", token) == 200)
        #expect(try await stage.get("/fhir/Patient/\(stage.other)", token) == 404)
        for (patient, status) in [(stage.patient, 201), (stage.other, 403)] {
            let written = try await stage.server.send(
                "POST", "/fhir/Observation", as: .token(token),
                json: #"{"resourceType":"Observation","status":"final","code":{"text":"x"},"#
                    + #""subject":{"reference":"Patient/\#(patient)"}}"#)
            #expect(written.status == status, "\(written.text)")
        }
    }

    @Test func aStolenTokenIsNothingWithoutItsKey() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let key = P256.Signing.PrivateKey()
        let thief = P256.Signing.PrivateKey()
        let answer = try await stage.exchange(
            try await stage.code(), proof: try stage.proof("POST", "/oauth/token", nil, key))
        #expect(answer.json["token_type"] as? String == "DPoP", "\(answer.text)")
        let token = try #require(answer.json["access_token"] as? String)
        let shown = try await stage.ask("/oauth/introspect", ["client_id": "app", "token": token])
        let thumbprint = (shown.json["cnf"] as? [String: String])?["jkt"]
        #expect(thumbprint?.utf8.count == 43, "\(shown.text)")
        let target = "/fhir/Patient"
        func get(_ proof: String?) async throws -> Int {
            try await stage.server.send(
                "GET", target, as: TestServer.Credential.none,
                headers: [("authorization", "DPoP \(token)")]
                    + (proof.map { [("dpop", $0)] } ?? [])
            ).status
        }
        let proof = try stage.proof("GET", target, token, key)
        #expect(try await get(proof) == 200)
        #expect(try await get(proof) == 401, "a proof that was seen")
        #expect(try await get(nil) == 401, "no proof")
        #expect(try await get(try stage.proof("GET", target, token, thief)) == 401)
        #expect(try await get(try stage.proof("GET", "/fhir/Observation", token, key)) == 401)
        #expect(try await stage.get(target, token) == 401, "as a bearer token")

        // Nor do a stranger's proofs take the room in which used signatures are remembered.
        let count = stage.server.node.replays.count
        for place in ["/oauth/token", target] {
            let strange = try stage.proof("POST", place, nil, thief)
            #expect(try await stage.exchange("x", proof: strange).status == 400)
        }
        #expect(try await get(try stage.proof("GET", target, token, thief)) == 401)
        #expect(stage.server.node.replays.count == count)
    }

    @Test func anApplicationProvesWhoItIsAndActsAsItsPerson() async throws {
        let stage = try await Stage.make()
        let key = P384.Signing.PrivateKey()
        let nurse = WalletKey.generate()
        let person = try await stage.server.enrol(nurse, roles: [.nurse])
        let own = SignedJWT.jwk(key.publicKey.x963Representation, "P-384")
        let keys = try JWKSet(json: Array(#"{"keys":[\#(own)]}"#.utf8)).keys
        try stage.register([
            Self.application,
            OAuthClient(
                id: "export", name: "Export", redirects: [], launch: nil, person: "\(person)",
                keys: keys),
        ])
        func proving(_ id: String, _ fields: [String: String]) throws -> [String: String] {
            var fields = fields
            fields["client_assertion_type"] = ClientAssertion.type
            fields["client_assertion"] = try SignedJWT.assertion(
                of: "export", for: "\(stage.base)/oauth/token", id: id,
                expiresSeconds: Int64(stage.server.clock() / 1_000) + 240, key: key)
            return fields
        }
        func ask(_ id: String) async throws -> TestResponse {
            let asked = ["grant_type": "client_credentials", "scope": "system/*.read user/*.read"]
            return try await stage.ask("/oauth/token", try proving(id, asked))
        }
        let answer = try await ask("1")
        #expect(answer.json["scope"] as? String == "system/*.read", "\(answer.text)")
        let token = try #require(answer.json["access_token"] as? String)
        #expect(try await stage.get("/directory/PractitionerRole", token) == 200)
        #expect(try await stage.get("/fhir/Observation/\(stage.observation)", token) == 200)
        #expect(try await ask("1").json["error"] as? String == "invalid_client")
        let bare = try await stage.ask(
            "/oauth/token", ["grant_type": "client_credentials", "client_id": "export"])
        #expect(bare.json["error"] as? String == "invalid_client")

        // It may ask about a token that another application shows it; who proves nothing may not.
        let other = try await stage.exchange(try await stage.code())
        let shown = try #require(other.json["access_token"] as? String, "\(other.text)")
        let worth = try await stage.ask("/oauth/introspect", try proving("2", ["token": shown]))
        #expect(worth.json["client_id"] as? String == "app", "\(worth.text)")
        let nothing = try await stage.ask(
            "/oauth/introspect", ["client_id": "app", "token": token])
        #expect(nothing.json["active"] as? Bool == false)

        // It is out with its person's last role.
        var command = WirePeopleCommand()
        command.revokeRole.person = person.bytes.field
        command.revokeRole.role = Role.nurse.rawValue
        try await stage.server.govern(command)
        #expect(try await stage.get("/fhir/Observation/\(stage.observation)", token) == 401)
    }

    /// Tokens authorized from a lost device end with its key, even if the person has other keys.
    @Test func revokingAKeyRevokesTheTokensItAuthorized() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let answer = try await stage.exchange(
            try await stage.code(["scope": "user/*.read online_access"]))
        let token = try #require(answer.json["access_token"] as? String, "\(answer.text)")
        let refresh = try #require(answer.json["refresh_token"] as? String)
        var command = WirePeopleCommand()
        command.addKey.person = stage.person.bytes.field
        command.addKey.key = try WalletKey.generate().signingKey.publicKey().wire
        try await stage.server.govern(command, with: stage.nurse)
        #expect(try await stage.get("/fhir/Patient", token) == 200)
        command.revokeKey.person = stage.person.bytes.field
        command.revokeKey.key = stage.nurse.id.bytes.field
        try await stage.server.govern(command)
        #expect(try await stage.get("/fhir/Patient", token) == 401)
        let shown = try await stage.ask("/oauth/introspect", ["client_id": "app", "token": token])
        #expect(shown.json["active"] as? Bool == false)
        let next = try await stage.ask(
            "/oauth/token",
            ["grant_type": "refresh_token", "client_id": "app", "refresh_token": refresh])
        #expect(next.json["error"] as? String == "invalid_grant", "\(next.text)")
    }

    /// No redirect goes to an unregistered URI, and a bearer token cannot authorize an application.
    @Test func authorizationNeedsARegisteredClientAndRedirectURI() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        for change in [
            ["client_id": "other"], ["redirect_uri": "https://evil.example/"], ["client_id": ""],
        ] {
            let path = "/oauth/request?\(try stage.question(change))"
            let answer = try await stage.server.send("GET", path, as: .wallet(stage.nurse))
            #expect(answer.status == 400, "\(change)")
        }
        let path = "/oauth/request?\(try stage.question())"
        let shown = try await stage.server.send("GET", path, as: .wallet(stage.nurse))
        #expect(shown.status == 200 && shown.text.contains("Allow access for Charts?"))
        let yes = Array(#"{"answer":"allow"}"#.utf8)
        let byToken = try await stage.server.send(
            "POST", path, as: .token(try await stage.server.token()), body: yes)
        #expect(byToken.status == 403)
        let no = try await stage.server.send(
            "POST", path, as: .wallet(stage.nurse), body: Array(#"{"answer":"deny"}"#.utf8))
        let location = no.json["location"] as? String
        let issuer = "http%3A%2F%2F127.0.0.1%3A\(stage.server.port)"
        #expect(
            location == "\(Self.redirect)&error=access_denied&iss=\(issuer)&state=a%20b")
    }
}
