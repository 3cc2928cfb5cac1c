import Crypto
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import TestSupport
import Testing

extension ApplicationTests {
    /// A nurse, an application, and two patients of whom one has an observation.
    struct Stage {
        let server: TestServer
        let nurse: WalletKey
        let person: Identifier
        let patient: String
        let other: String
        let observation: String

        var base: String { "http://127.0.0.1:\(server.port)" }

        static func make() async throws -> Stage {
            let server = try SharedServer.server
            let nurse = WalletKey.generate()
            let person = try await server.enrol(nurse, roles: [.nurse])
            let patients = [
                try await create(server, "Patient", ""), try await create(server, "Patient", ""),
            ]
            return Stage(
                server: server, nurse: nurse, person: person, patient: patients[0],
                other: patients[1],
                observation: try await create(
                    server, "Observation",
                    #","status":"final","code":{"text":"x"},"#
                        + #""subject":{"reference":"Patient/\#(patients[0])"}"#))
        }

        static func create(
            _ server: TestServer, _ type: String, _ rest: String
        ) async throws -> String {
            let made = try await server.send(
                "POST", "/fhir/\(type)", json: #"{"resourceType":"\#(type)"\#(rest)}"#)
            return try #require(made.json["id"] as? String, "\(made.text)")
        }

        func register(_ clients: [OAuthClient]) throws {
            var registry = ClientRegistry()
            registry.clients = clients
            try Data(try registry.json()).write(
                to: URL(filePath: server.node.configuration.directory.clientsFile))
        }

        /// The query with which an application sends people.
        func question(_ changes: [String: String] = [:]) throws -> String {
            ApplicationTests.form(
                [
                    "client_id": "app", "redirect_uri": ApplicationTests.redirect,
                    "response_type": "code", "scope": "user/*.read", "aud": "\(base)/fhir",
                    "state": "a b",
                    "code_challenge": try #require(PKCE.challenge(ApplicationTests.verifier)),
                    "code_challenge_method": "S256",
                ].merging(changes) { $1 })
        }

        /// The nurse says yes; gives the application's code.
        func code(_ changes: [String: String] = [:]) async throws -> String {
            let answer = try await server.send(
                "POST", "/oauth/request?\(try question(changes))", as: .wallet(nurse),
                body: Array(#"{"answer":"allow"}"#.utf8))
            let location = try #require(answer.json["location"] as? String, "\(answer.text)")
            #expect(location.hasPrefix("\(ApplicationTests.redirect)&code="))
            #expect(location.hasSuffix("&state=a%20b"))
            let code = location.dropFirst("\(ApplicationTests.redirect)&code=".count)
            return String(code.prefix { $0 != "&" })
        }

        func ask(
            _ path: String, _ fields: [String: String], proof: String? = nil
        ) async throws -> TestResponse {
            try await server.send(
                "POST", path, as: TestServer.Credential.none,
                headers: [("content-type", "application/x-www-form-urlencoded")]
                    + (proof.map { [("dpop", $0)] } ?? []),
                body: Array(ApplicationTests.form(fields).utf8))
        }

        func exchange(_ code: String, proof: String? = nil) async throws -> TestResponse {
            try await ask(
                "/oauth/token",
                [
                    "grant_type": "authorization_code", "client_id": "app", "code": code,
                    "redirect_uri": ApplicationTests.redirect,
                    "code_verifier": ApplicationTests.verifier,
                ], proof: proof)
        }

        func get(_ path: String, _ token: String) async throws -> Int {
            try await server.send("GET", path, as: .token(token)).status
        }

        func proof(
            _ method: String, _ path: String, _ token: String?, _ key: P256.Signing.PrivateKey
        ) throws -> String {
            try SignedJWT.proof(
                method, base + path, token: token, id: UUID().uuidString,
                createdSeconds: Int64(server.clock() / 1_000), key: key)
        }
    }
}
