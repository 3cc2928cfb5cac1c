import Foundation
@testable import Gateway
@testable import HTTPKit
import Identity
import LedgerCore
import Testing

/// Applications that go on while the person who let them in is away.
extension ApplicationTests {
    private static let offline = ["scope": "user/*.read offline_access"]

    /// Asks for new tokens with the refresh token of an answer.
    private static func refresh(
        _ stage: Stage, _ answer: TestResponse
    ) async throws -> TestResponse {
        try await stage.ask(
            "/oauth/token",
            [
                "grant_type": "refresh_token", "client_id": "app",
                "refresh_token": try #require(
                    answer.json["refresh_token"] as? String, "\(answer.text)"),
            ])
    }

    private static func expectOver(_ stage: Stage, _ answer: TestResponse) async throws {
        let next = try await refresh(stage, answer)
        #expect(next.json["error"] as? String == "invalid_grant", "\(next.text)")
    }

    @Test func whatMayGoOnOutlastsARestart() async throws {
        let folder = FileManager.default.temporaryDirectory.appendingPathComponent(
            "offline-\(UInt64.random(in: 0 ... .max))")
        defer { try? FileManager.default.removeItem(at: folder) }
        let (before, stays, ends) = try await TestServer.withStop(in: folder) { server, _ in
            let stage = try await SharedServer.$current.withValue(server) {
                try await Stage.make()
            }
            try stage.register([Self.application])
            let first = try await stage.exchange(try await stage.code(Self.offline))
            // A narrower access token does not narrow the stored grant.
            let stays = try await stage.ask(
                "/oauth/token",
                [
                    "grant_type": "refresh_token", "scope": "user/Patient.r",
                    "refresh_token": try #require(first.json["refresh_token"] as? String),
                ])
            let ends = try await stage.exchange(
                try await stage.code(["scope": "user/*.read online_access"]))
            return (stage, stays, ends)
        }
        try await TestServer.withStop(in: folder) { server, _ in
            let stage = Stage(
                server: server, nurse: before.nurse, person: before.person,
                patient: before.patient, other: before.other, observation: before.observation)
            try await Self.expectOver(stage, ends)
            let next = try await Self.refresh(stage, stays)
            let token = try #require(next.json["access_token"] as? String, "\(next.text)")
            #expect(try await stage.get("/fhir/Observation/\(stage.observation)", token) == 200)
            // Somebody has a copy.
            try await Self.expectOver(stage, stays)
            #expect(try await stage.get("/fhir/Observation/\(stage.observation)", token) == 401)
        }
    }

    @Test func peopleKnowWhatGoesOnAndEndIt() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let server = stage.server
        for (scope, words) in [
            ("offline_access", "while you are logged out"), ("online_access", "after eight hours"),
        ] {
            let question = try stage.question(["scope": "user/*.read \(scope)"])
            let asked = try await server.send(
                "GET", "/oauth/request?\(question)", as: .wallet(stage.nurse))
            #expect(asked.text.contains(words), "\(asked.text)")
            #expect(asked.text.contains("90 days") == (scope == "offline_access"))
        }
        let answer = try await stage.exchange(try await stage.code(Self.offline))
        let token = try #require(answer.json["access_token"] as? String, "\(answer.text)")
        let path = "/api/v1/people/\(stage.person)/applications"
        var ids: Set<String> = []
        for credential in [server.own, .wallet(stage.nurse)] {
            let listed = try await server.send("GET", path, as: credential)
            let all = listed.json["applications"] as? [[String: Any]] ?? []
            #expect(all.count == 1 && all.first?["name"] as? String == "Charts", "\(listed.text)")
            ids.insert(try #require(all.first?["id"] as? String, "\(listed.text)"))
        }
        let id = try #require(ids.count == 1 ? ids.first : nil)
        let page = try await server.send("GET", "/keys", as: .wallet(stage.nurse))
        #expect(page.text.contains(#"data-end="\#(id)""#), "\(page.text)")
        let colleague = WalletKey.generate()
        _ = try await server.enrol(colleague, roles: [.nurse])
        for (credential, status) in [
            (.wallet(colleague), 403), (.token(token), 403), (.wallet(stage.nurse), 204),
            (server.own, 404),
        ] as [(TestServer.Credential, Int)] {
            let ended = try await server.send("DELETE", "\(path)/\(id)", as: credential)
            #expect(ended.status == status, "\(ended.text)")
        }
        #expect(try await stage.get("/fhir/Patient", token) == 401)
        try await Self.expectOver(stage, answer)
    }

    @Test func whatGoesOnEndsWithRolesAndRegistration() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let first = try await stage.exchange(try await stage.code(Self.offline))
        // Another application that took the name.
        try stage.register([
            OAuthClient(
                id: "app", name: "Charts", redirects: [Self.redirect], launch: nil, person: nil,
                keys: [], registration: "another")
        ])
        try await Self.expectOver(stage, first)
        let second = try await stage.exchange(try await stage.code(Self.offline))
        var command = WirePeopleCommand()
        command.revokeRole.person = stage.person.bytes.field
        command.revokeRole.role = Role.nurse.rawValue
        try await stage.server.govern(command)
        try await Self.expectOver(stage, second)
        let listed = try await stage.server.send(
            "GET", "/api/v1/people/\(stage.person)/applications")
        #expect((listed.json["applications"] as? [Any])?.isEmpty == true, "\(listed.text)")
    }

    /// Though the application asked for nothing in between.
    @Test func whatEndedWithTheLastRoleDoesNotComeBackWithTheNext() async throws {
        let stage = try await Stage.make()
        try stage.register([Self.application])
        let tokens = try await stage.exchange(try await stage.code(Self.offline))
        var command = WirePeopleCommand()
        command.revokeRole.person = stage.person.bytes.field
        command.revokeRole.role = Role.nurse.rawValue
        try await stage.server.govern(command)
        let applications = stage.server.gateway.responder.authenticator.applications
        for _ in 0..<200 where !applications.lasting(of: stage.person).isEmpty {
            try await Task.sleep(for: .milliseconds(50))
        }
        command.grantRole.person = stage.person.bytes.field
        command.grantRole.role = Role.nurse.rawValue
        try await stage.server.govern(command)
        try await Self.expectOver(stage, tokens)
    }
}
