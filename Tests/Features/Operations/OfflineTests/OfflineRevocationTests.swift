import ClientKit
import Contracts
import FeatureKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import ChannelTestSupport
@testable import NodeTestSupport
import OfflineWrites
import RecordStore
import TestSupport
import Testing

@Suite("Access revoked offline", .features)
struct OfflineRevocationTests {
    private static let chart = "/fhir/Patient/ada"

    private func expectRefusal(_ words: String, _ command: PeopleCommand, by person: TestPerson)
        async
    {
        let error = await #expect(throws: SharingParty.Refused.self) {
            try await person.stamp("people", command.bytes, version: Revocation.version)
        }
        #expect(error?.reason.contains(words) == true, "\(error?.reason ?? "")")
    }

    @Test func revocationAppliesLocallyAtOnceAndOnTheLedgerLater() async throws {
        try await OfflineSite.with { site in
            let clinic = site.clinic
            let doctor = site.doctor
            let chief = clinic.administrator
            let deputy = try await clinic.enrol(.administrator)
            let nurse = try await clinic.enrol(.nurse)
            try await site.network.channel("own", [clinic])
            try await site.cut()
            try await site.write("Condition", "before")
            await expectRefusal(
                "needs the network", .grantRole(person: nurse.id, role: "auditor"), by: chief)
            await expectRefusal(
                "needs the network", .leave(person: site.hospital.administrator.id, reason: "left"),
                by: chief)
            await expectRefusal(
                "listed codes", .leave(person: nurse.id, reason: "drinks"), by: chief)
            let key = try nurse.wallet.defaultKey.signingKey.publicKey().id
            await expectRefusal(
                "policy-not-met", .revokeKey(person: nurse.id, key: key), by: doctor)
            #expect(try await nurse.byOwnKey.get(Self.chart).status == 200)

            // The deputy's revocation must reach the ledger before the deputy's removal.
            for (signer, person, form) in [
                (deputy, doctor, ["do": "suspend"]), (chief, deputy, ["do": "remove"]),
                (chief, nurse, ["revoke-key": "\(key)"]),
            ] {
                let page = try await signer.post("/people/\(person.id)/change", form: form)
                #expect(page.shows("applies at this site at once"), "\(page.text)")
                try await signer.sign(page)
            }
            await expectRefusal(
                "last-administrator", .leave(person: chief.id, reason: "left"), by: chief)
            let onChannel = await #expect(throws: SharingParty.Refused.self) {
                try await chief.stamp("programs", [1], on: "own", approvedBy: [deputy])
            }
            #expect(onChannel?.reason.contains("not on the ledger yet") == true)
            for restarts in [false, true] {
                if restarts { try await site.network.restart(clinic) }
                for person in [doctor, deputy, deputy.byOwnKey, nurse.byOwnKey] {
                    #expect(try await person.get(Self.chart).status == 401)
                }
                #expect(try await doctor.byOwnKey.get(Self.chart).status == 403)
            }

            try await site.network.pass(days: 20)
            try await site.reconnect()
            try await site.officer.wait("/api/v1/outbox", for: #""revocations":[]"#)
            let ledger = site.hospital.node.engine.state
            #expect(try [doctor, deputy].allSatisfy { try ledger.person($0.id)?.roles == [] })
            #expect(try ledger.keyState(key)?.revoked == true)
            #expect(clinic.node.outbox.held.map(\.reason) == ["policy-not-met"])
            try await chief.sign(
                chief.post("/people/\(doctor.id)/change", form: ["do": "reinstate"]))
            #expect(try await doctor.get(Self.chart).status == 200)
        }
    }

    @Test func aRefusedOneStaysInEffectButLocksNoMemberOut() async throws {
        try await OfflineSite.with { site in
            let chief = site.clinic.administrator
            let doctor = site.doctor
            let deputy = try await site.clinic.enrol(.administrator)
            try await site.cut()
            let dismissal = PeopleCommand.leave(person: doctor.id, reason: "left")
            for command in [dismissal, .leave(person: chief.id, reason: "left")] {
                try await deputy.stamp("people", command.bytes, version: Revocation.version)
            }
            try await site.reconnect(unseen: [.revokeRole(person: deputy.id, role: "administrator")]
            )
            try await site.officer.wait("/outbox", for: "cairn person leave \(doctor.id)")
            try await chief.wait("/api/v1/checks", for: "apply only at this site: 1")
            #expect(try await doctor.get(Self.chart).status == 401)
            await expectRefusal(
                "not on the ledger", .grantRole(person: doctor.id, role: "nurse"), by: chief)
            try await chief.stamp("people", dismissal.bytes, version: Revocation.version)
            try await site.officer.wait("/api/v1/outbox", for: #""revocations":[]"#)
        }
    }

    @Test func aPasskeyRevokesAndReleasesHoweverOftenItIsUsedMeanwhile() async throws {
        try await OfflineSite.with { site in
            let clinic = site.clinic
            let passkey = try SoftAuthenticator()
            let owner = Fresh.identifier()
            let key = try passkey.publicKey()
            let enrolment = PeopleCommand.enrol(
                person: owner, member: clinic.id, keys: [key],
                roles: ["administrator", "privacy-officer"])
            try await clinic.administrator.stamp("people", enrolment.bytes, version: 2)
            func dismiss(agoMs: UInt64) async throws {
                let atMs = site.network.nowMs - agoMs
                let intent = Intent(
                    network: clinic.node.engine.network, channel: CairnNode.channel, author: owner,
                    notBeforeMs: atMs, notAfterMs: atMs + 120_000, nonce: Fresh.identifier(),
                    contract: "people", contractVersion: Revocation.version,
                    command: PeopleCommand.leave(person: site.doctor.id, reason: "left").bytes
                ).bytes
                let stamp = try passkey.stamp(intent: Intent.id(of: intent), purpose: .author) {
                    $0.count = 1
                }
                let item = SubmittedItem(
                    intentBytes: intent, stamps: [stamp], contents: [], idempotencyKey: nil)
                _ = try await clinic.node.submit([item], caller: clinic.administrator.caller)[0]
                    .get()
            }
            for isOffline in [false, true] {
                if isOffline { try await site.cut() }
                let error = await #expect(throws: NodeError.self) {
                    try await dismiss(agoMs: 86_400_000)
                }
                #expect(error?.message == LedgerProblem.error("outside-window").message)
            }
            try await site.write("Condition", "kept")
            try await dismiss(agoMs: 0)
            let login = try passkey.stamp(intent: .zero, purpose: .author) { $0.count = 200 }
            clinic.node.engine.passkeys.take(try #require(login.webauthn), of: key.id)
            try await site.reconnect()
            try await site.officer.wait("/api/v1/outbox", for: #""revocations":[]"#)

            let id = try #require(clinic.node.outbox.held.first).id
            // The first count is that of a copied key.
            for (count, status) in [(UInt32(200), 403), (201, 204)] {
                let stamp = try passkey.stamp(intent: id, purpose: .approve) { $0.count = count }
                let reply = try await site.officer.post(
                    "/api/v1/outbox/\(id)/release",
                    json: #"{"approval":"\#(Hex.encode(Wire.encode(stamp.wire)))"}"#)
                #expect(reply.status == status, "\(reply.text)")
            }
            try await clinic.administrator.wait(
                "/patients/ada/records/Condition/kept", for: #""block":"#)
        }
    }
}
