import Vault
import ClientKit
import Erasure
import FHIR
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import OfflineWrites
import RecordStore
import Testing

@Suite("The privacy officer's decisions on held writes", .features)
struct HeldWritePageTests {
    @Test func anErasureIsNotReportedBeforeTheDecision() async throws {
        try await OfflineSite.with { site in
            let erasure = ErasureContractCommand.request(
                records: try await site.clinic.node.records.erasure.scope(.subject("ada")).map(
                    \.record),
                ground: "unlawful", reason: "checked")
            try await site.cut()
            try await site.write("Condition", "late")
            try await site.reconnect(unseen: [erasure.bytes], to: "erasure", by: site.officer)
            let node = site.clinic.node
            try await site.network.eventually("the erasure waits") {
                node.services[Eraser.self].problem?.contains("/outbox") == true
            }
            #expect(try node.engine.state.openErasures().count == 1)
            let list = try await site.officer.get("/api/v1/outbox")
            #expect(list.shows("patient-erased") && !list.shows("Reed"), "\(list.text)")
            let id = try #require(try list.json.at("writes.id"))
            let reply = try await site.officer.byOwnKey.post(
                "/api/v1/outbox/\(id)/discard", json: #"{"dependents":0}"#)
            try #require(reply.status == 204, "\(reply.text)")
            try await site.network.eventually("it is reported") {
                try node.engine.state.openErasures().isEmpty
            }
        }
    }

    @Test func releasesOneAndDiscardsAnotherWithItsDependent() async throws {
        try await OfflineSite.with { site in
            let officer = site.officer
            let colleague = site.clinic.administrator
            try await site.cut()
            try await site.write("Condition", "kept", #","code":{"text":"Asthma"}"#)
            try await site.write("Condition", "wrong")
            try await site.write("Condition", "wrong", #","code":{"text":"Gout"}"#)
            try await site.reconnect(unseen: [
                .revokeRole(person: site.doctor.id, role: "practitioner")
            ])
            let page = try await officer.get("/outbox")
            #expect(page.shows("Dr Vale", "Ada Reed", "lost the role") && !page.shows("Asthma"))
            #expect(page.shows("may already have it"))
            #expect(try await colleague.get("/").shows("privacy officer: 3"))
            #expect(try await !site.ada.get("/").shows("site-notice"))

            let ids = site.clinic.node.outbox.held.map(\.id)
            try #require(ids.count == 3)
            func release(signedBy signer: TestPerson, for id: Digest) async throws -> Int {
                let stamp = try signer.wallet.defaultKey.stamp(intent: id, purpose: .approve)
                return try await officer.post(
                    "/api/v1/outbox/\(ids[0])/release",
                    json: #"{"approval":"\#(Hex.encode(Wire.encode(stamp.wire)))"}"#
                ).status
            }
            #expect(try await release(signedBy: colleague, for: ids[0]) == 403)
            #expect(try await release(signedBy: officer, for: ids[1]) / 100 == 4)
            #expect(try await release(signedBy: officer, for: ids[0]) == 204)
            try await colleague.wait("/patients/ada/records/Condition/kept", for: #""block":"#)

            for (person, count, status) in [
                (officer, 1, 403), (officer.byOwnKey, 0, 409), (officer.byOwnKey, 1, 204),
                (officer.byOwnKey, 1, 404),
            ] {
                let reply = try await person.post(
                    "/api/v1/outbox/\(ids[1])/discard", json: #"{"dependents":\#(count)}"#)
                #expect(reply.status == status, "\(reply.text)")
            }
            #expect(try await colleague.find("Condition").map { $0.at("id") } == ["kept"])
            #expect(try await officer.get("/outbox").shows("Nothing is held"))
        }
    }

    @Test func heldWritesStopNoErasureAndStrandNoChart() async throws {
        try await OfflineSite.with { site in
            let clinic = site.clinic
            let officer = site.officer
            try await clinic.put("Patient", "ben")
            try await site.cut()
            try await site.write("Condition", "held")
            _ = try await site.doctor.put(
                "/fhir/Patient/cy", json: #"{"resourceType":"Patient","id":"cy"}"#)
            try await clinic.put("Condition", "sent", #","subject":{"reference":"Patient/cy"}"#)
            try await site.reconnect(unseen: [
                .revokeRole(person: site.doctor.id, role: "practitioner")
            ])
            let node = clinic.node
            let reply = try await officer.byOwnKey.post(
                "/api/v1/outbox/\(try #require(node.outbox.held.last).id)/discard",
                json: #"{"dependents":0}"#)
            #expect(reply.status == 409 && reply.shows("other records: 1"), "\(reply.text)")

            func erase(_ patient: String) async throws -> Digest {
                let scope = try await node.records.erasure.scope(.subject(patient)).map(\.record)
                let command = ErasureContractCommand.request(
                    records: scope, ground: "unlawful", reason: "checked")
                return try await officer.stamp("erasure", command.bytes)
            }
            let error = await #expect(throws: SharingParty.Refused.self) { try await erase("cy") }
            #expect(error?.reason.contains("written offline") == true)
            let locator = try node.records.row(named: "ada", type: "Patient").locator
            let ada = try await erase("ada")
            _ = try await erase("ben")
            try await site.network.eventually("only Ada's report waits") {
                try node.engine.state.openErasures().map(\.0) == [ada]
                    && !node.records.vault.keystore.keeps(locator)
                    && node.outbox.held.first?.reason == "patient-erased"
            }
        }
    }
}
