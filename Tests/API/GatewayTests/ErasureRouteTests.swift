import ClientKit
import FeatureKit
import Foundation
import Identity
import LedgerCore
import Testing

/// Erasing over HTTP: asking, deciding, and what every path says afterwards.
@Suite(.serialized, .sharedServer) struct ErasureRouteTests {
    private func give(
        _ act: ErasureContractCommand, _ server: TestServer, stamped: Bool = true
    ) async throws -> (id: Digest, result: WireSubmitResult) {
        let intent = StampedIntent.intent(
            contract: "erasure", command: act.bytes, channel: CairnNode.channel,
            wallet: server.wallet, nowMs: server.clock(), nonce: Fresh.identifier()
        ).bytes
        let id = Intent.id(of: intent)
        var item = WireSubmitItem()
        item.intent = intent.field
        if stamped {
            item.stamps = [
                try EStamp(
                    intent: id, purpose: .author, signingWith: server.wallet.defaultKey.signingKey
                ).wire
            ]
        }
        return (id, try await server.submit(item, as: server.own))
    }

    private func patient(_ server: TestServer) async throws -> String {
        let made = try await server.send(
            "POST", "/fhir/Patient", json: #"{"resourceType":"Patient"}"#)
        return try #require(made.json["id"] as? String)
    }

    @Test func anErasedRecordIsGoneWithItsCertificateNamed() async throws {
        let server = try SharedServer.server
        var command = WirePeopleCommand()
        command.grantRole.person = server.wallet.person.bytes.field
        command.grantRole.role = Role.privacyOfficer.rawValue
        try await server.govern(command)
        let id = try await patient(server)
        let scope = try await server.send(
            "GET", "/api/v1/erasures/scope?record=Patient%2F\(id)&ground=unlawful")
        let records = try #require(scope.json["records"] as? [[String: Any]])
        let record = try #require(
            (records.first?["record"] as? String).flatMap { Identifier(hex: $0) })

        let bare = try await give(
            .request(records: [record], ground: "unlawful", reason: "checked"), server,
            stamped: false)
        #expect(bare.result.error.hasPrefix("forbidden"))
        let asked = try await give(
            .request(records: [record], ground: "unlawful", reason: nil), server)
        #expect(asked.result.error == "" && asked.result.receipt.refused == "")
        let open = try await server.send("GET", "/api/v1/erasures")
        let listed = try #require(open.json["erasures"] as? [[String: Any]])
        #expect(listed.contains { $0["id"] as? String == "\(asked.id)" })
        let early = try await server.send("GET", "/api/v1/erasures/\(asked.id)/certificate")
        #expect(early.status == 409)
        let decided = try await give(
            .decide(asked.id, approved: true, reason: "checked"), server)
        #expect(decided.result.receipt.refused == "")

        let certificate = try await server.send(
            "GET", "/api/v1/erasures/\(asked.id)/certificate")
        #expect(certificate.status == 200)
        _ = try CertificateFile.read(certificate.body)
        for path in ["", "/_history/1"] {
            let read = try await server.send("GET", "/fhir/Patient/\(id)\(path)")
            #expect(read.status == 410)
            #expect(String(decoding: read.body, as: UTF8.self).contains("\(asked.id)"))
        }
        let history = try await server.send("GET", "/fhir/Patient/\(id)/_history")
        let entries = try #require(history.json["entry"] as? [[String: Any]])
        let response = try #require(entries.first?["response"] as? [String: Any])
        #expect(entries.count == 1 && response["status"] as? String == "410 Gone")
        let one = try await server.send("GET", "/api/v1/erasures/\(asked.id)")
        #expect(one.json["standing"] as? String == "done")
        #expect(try await server.send("GET", "/api/v1/proofs/Patient/\(id)").status == 410)

        // Whoever holds a certificate may ask, without an account.
        let absence = try await server.send(
            "GET", "/api/v1/erasures/\(asked.id)/absence?nonce=\(Fresh.identifier())",
            as: TestServer.Credential.none)
        #expect(absence.status == 200)
    }

    /// Record IDs are public on the ledger. Naming what blocks an erasure would reveal what the
    /// records are.
    @Test func refusedErasureRevealsNoRecordDetails() async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        let nurse = try await server.enrol(key, roles: [.nurse])
        let id = try await patient(server)
        let act = ErasureContractCommand.request(
            records: [try #require(Identifier(hex: id))], ground: "patient-authored",
            reason: "checked")
        for author in [nurse, server.wallet.person] {
            let item = try server.stamped(act.bytes, of: "erasure", by: author, key)
            let result = try await server.submit(item, as: .wallet(key))
            #expect(result.error + result.receipt.refused != "")
            #expect(!result.error.contains(id), "\(result.error)")
        }
    }

    @Test func invalidErasureScopeQueryIsRefused() async throws {
        let server = try SharedServer.server
        let id = try await patient(server)
        for (query, status) in [
            ("", 400), ("?record=Patient%2F\(id)&subject=\(id)", 400),
            ("?record=Patient%2F\(id)&ground=whim", 400), ("?record=Patient%2Fnobody", 404),
            ("?subject=\(id)", 200),
        ] {
            let answer = try await server.send("GET", "/api/v1/erasures/scope\(query)")
            #expect(answer.status == status, "\(query)")
        }
    }
}
