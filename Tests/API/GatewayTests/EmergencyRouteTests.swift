import AccessPolicy
import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import TestSupport
import Testing

/// Break-glass access for a user who was refused a patient's records.
@Suite(.serialized, .sharedServer) struct EmergencyRouteTests {
    private static let html = [("accept", "text/html")]
    private static let form = [("content-type", "application/x-www-form-urlencoded")]

    /// A patient of whom a person may know nothing.
    private static func hidden(from person: Identifier) async throws -> String {
        let server = try SharedServer.server
        let made = try await server.send(
            "POST", "/fhir/Patient", json: #"{"resourceType":"Patient","birthDate":"1980-05-17"}"#)
        let id = try #require(made.json["id"] as? String, "\(made.text)")
        let stored = try await server.node.records.read(type: "Patient", id: id, for: .rule)
        let source = Digest.sha256(Array(id.utf8))
        let rule = AccessRule(.objection, source: source, .init(.people([person])))
        try server.node.access.rules.put(
            [rule], from: source, about: try #require(stored.sidecar.patient))
        return id
    }

    /// Nothing has to be looked up first, and nobody learns by it who is there.
    @Test func aRefusedPageOpensTheRecordsInAnEmergency() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let clerk = WalletKey.generate()
        let nurse = try await server.enrol(key, roles: [.nurse])
        _ = try await server.enrol(clerk, roles: [.registrationClerk])
        let patient = try await Self.hidden(from: nurse)
        var random = SystemRandomNumberGenerator()
        let nobody = "\(Identifier(using: &random))"
        let browser = try await SessionTests.browser(server, as: .wallet(key))
        let refused = try await browser.send("GET", "/patients/\(patient)", Self.html)
        #expect(refused.status == 404)
        #expect(refused.text.contains(#"<details id="emergency" open="">"#), "\(refused.text)")
        #expect(refused.text.contains(#"value="Patient/\#(patient)""#), "\(refused.text)")
        let empty = try await browser.send("GET", "/patients/\(nobody)", Self.html)
        #expect(Masked.text(refused.body) == Masked.text(empty.body))
        let other = try await server.send(
            "GET", "/patients/\(nobody)", as: .wallet(clerk), headers: Self.html)
        #expect(other.status == 404 && !other.text.contains(#"id="emergency""#))

        let opened = try await server.send(
            "POST", "/api/v1/emergencies", as: .wallet(key), headers: Self.form,
            body: Array("identifier=Patient/\(patient)&reason=unconscious".utf8))
        #expect(opened.json["patients"] as? [String] == ["Patient/\(patient)"], "\(opened.text)")
        #expect(try await browser.send("GET", "/patients/\(patient)", Self.html).status == 200)
    }

    /// The owner is warned, but can still log in and open records.
    @Test func clonedPasskeyStillAllowsBreakGlass() async throws {
        let server = try SharedServer.server
        let device = try SoftAuthenticator()
        let key = WalletKey.generate()
        let person = try await server.enrol(key, roles: [.nurse])
        var command = WirePeopleCommand()
        command.addKey.person = person.bytes.field
        command.addKey.key = try device.publicKey().wire
        try await server.govern(command, version: 2, with: key)
        let browser = try await SessionTests.browser(server, as: .wallet(key))
        let path = "/api/v1/emergencies"
        var random = SystemRandomNumberGenerator()
        for isCopy in [false, true] {
            let page = try await browser.send("GET", "/keys", Self.html)
            #expect(page.text.contains("may have been copied") == isCopy, "\(page.text)")
            let drawn = try await server.send(
                "GET", "/console/challenge", as: TestServer.Credential.none)
            let challenge = try #require(drawn.json["challenge"] as? String)
            let loggedIn = try await SessionTests.logIn(
                device, as: person, to: challenge, server, alter: { $0.count = 9 })
            #expect(loggedIn.status == 204)
            let made = "\(server.clock() / 1_000).\(Identifier(using: &random))"
            let stamp = try device.stamp(
                intent: Domain.ownKey.digest(Array("POST \(path) \(made)".utf8)),
                purpose: .author, alter: { $0.count = 9 })
            let opened = try await server.send(
                "POST", path, as: TestServer.Credential.none,
                headers: [
                    ("cookie", browser.cookie), ("x-cairn-guard", browser.guardToken),
                    ("cairn-own-key", "\(made).\(Hex.encode(Wire.encode(stamp.wire)))"),
                ], body: Array("identifier=nobody&name=Ada&reason=unconscious".utf8))
            #expect(opened.status == 201, "\(opened.text)")
        }
    }

    /// What a browser brings back from the service with the accounts.
    private struct Return {
        let path: String
        let cookie: String

        func come() async throws -> TestResponse {
            try await SharedServer.server.send(
                "GET", path, as: TestServer.Credential.none, headers: [("cookie", cookie)])
        }
    }

    /// Asks for somebody's records, and signs in.
    ///
    /// - Parameter changes: what the service says otherwise.
    private static func signIn(
        _ token: String, for patient: String, _ changes: [String: Any] = [:]
    ) async throws -> Return {
        let server = try SharedServer.server
        let asked = try await server.send(
            "POST", "/console/account", as: .token(token), headers: form,
            body: Array("identifier=Patient/\(patient)&reason=unconscious".utf8))
        let place = try #require(asked.json["location"] as? String, "\(asked.text)")
        let items = URLComponents(string: place)?.queryItems ?? []
        func said(_ name: String) -> String { items.first { $0.name == name }?.value ?? "" }
        #expect(said("prompt") == "login" && said("max_age") == "0", "\(place)")
        let now = server.clock() / 1_000
        let claims: [String: Any] = [
            "iss": "https://id.example", "sub": "n1", "aud": "cairn", "nonce": said("nonce"),
            "exp": now + 60, "iat": now, "auth_time": now,
        ]
        let text = try JSONSerialization.data(withJSONObject: claims.merging(changes) { $1 })
        let signed = SignedJWT.make("{}", String(decoding: text, as: UTF8.self)) { _ in [0] }
        let cookie = try #require(asked.headers["set-cookie"]).prefix { $0 != ";" }
        return Return(
            path: "/console/account/back?code=\(signed)&state=\(said("state"))",
            cookie: String(cookie))
    }

    /// That somebody is signed in there is not enough: they are asked anew, for this emergency.
    @Test func staffWithoutAKeyConfirmByTheirWorkAccount() async throws {
        let server = try SharedServer.server
        let nurse = try await server.enrol(nil, roles: [.nurse])
        let other = try await server.enrol(nil, roles: [.nurse])
        let patient = try await Self.hidden(from: nurse)
        let accounts =
            #"{"issuer":"https://id.example","authorize":"https://id.example/go","#
            + #""token":"https://id.example/token","client":"cairn","#
            + #""accounts":{"n1":"\#(nurse)","n2":"\#(other)"}}"#
        try Data(accounts.utf8).write(
            to: URL(filePath: server.node.configuration.directory.accountsFile))
        let token = try server.token(of: nurse)
        func isThere() async throws -> Bool {
            try await server.send("GET", "/fhir/Patient/\(patient)", as: .token(token)).status
                == 200
        }
        let refused: [([String: Any], Int)] = [
            (["auth_time": server.clock() / 1_000 - 30], 503), (["auth_time": NSNull()], 503),
            (["sub": "n2"], 403),
        ]
        for (change, status) in refused {
            let back = try await Self.signIn(token, for: patient, change).come()
            #expect(back.status == status, "\(change): \(back.text)")
        }
        #expect(try await !isThere())

        let way = try await Self.signIn(token, for: patient)
        let opened = try await way.come()
        #expect(opened.status == 200, "\(opened.text)")
        #expect(opened.text.contains("Patient/\(patient)"), "\(opened.text)")
        #expect(try await isThere())
        #expect(try await way.come().status == 400)
        let listed = try await server.send("GET", "/api/v1/emergencies").json["emergencies"]
        let events = try #require(listed as? [[String: Any]])
        let own = events.filter { $0["person"] as? String == "\(nurse)" }
        #expect(own.map { $0["confirmedBy"] as? String } == ["account"])
    }
}
