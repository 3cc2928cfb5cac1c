import AccessPolicy
import ClientKit
import Consent
import Contracts
import FeatureKit
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import Testing

@Suite("A consent withdrawn offline", .features)
struct OfflineWithdrawalTests {
    private func end(_ id: Digest) -> [UInt8] {
        ConsentContractCommand.end(id, reason: "withdrawn").bytes
    }

    @Test func withdrawalAppliesLocallyAtOnceAndOnTheLedgerLater() async throws {
        try await OfflineSite.with { site in
            let clinic = site.clinic
            let ada = site.ada
            let stranger = try await clinic.enrolPatient("ben")
            let shared = try await site.sign("permit", to: site.hospital)
            let local = try await site.sign("permit", to: clinic)
            try await site.hospital.administrator.wait("/fhir/Patient", for: "Reed")
            try await site.cut()
            let objection = try await site.sign("deny", to: clinic)
            for (person, id) in [(stranger, shared), (site.doctor, shared), (ada, objection)] {
                await #expect(throws: SharingParty.Refused.self) {
                    try await person.stamp("basis", end(id))
                }
            }
            #expect(try clinic.node.access.rules.sources() == [local, objection])
            for id in [shared, local] { try await ada.stamp("basis", end(id)) }
            for restarts in [false, true] {
                if restarts { try await site.network.restart(clinic) }
                let access = clinic.node.access
                #expect(try access.rules.sources() == [objection])
                #expect(try access.state.share(shared)?.isOver(atMs: 0) == true)
                #expect(access.shares.share(shared)?.isOver(atMs: 0) == true)
                #expect(try await site.doctor.get("/fhir/Patient/ada").status == 404)
                let page = try await ada.get("/patients/ada/consents")
                #expect(page.shows("Other providers do not know yet", "\(objection)"))
                #expect(!page.shows("\(shared)") && !page.shows("take effect immediately"))
            }
            #expect(try await !stranger.get("/").shows("withdrawn"))

            try await site.network.pass(days: 2)
            try await site.reconnect()
            try await site.network.eventually("the hospital has destroyed its copies") {
                try site.hospital.node.engine.state.share(shared)?.receipt.isEmpty == false
                    && clinic.node.services[OfflineWithdrawals.self].waiting.isEmpty
            }
            #expect(try site.hospital.node.engine.state.basis(objection) != nil)
            #expect(try await site.doctor.get("/fhir/Patient/ada").status == 404)
            #expect(try await !ada.get("/").shows("do not know yet"))
        }
    }

    @Test func staysInEffectIfTheLedgerRefusesIt() async throws {
        try await OfflineSite.with { site in
            let reader = site.hospital.administrator
            let consent = try await site.sign("permit", to: site.hospital)
            try await reader.wait("/fhir/Patient", for: "Reed")
            try await site.cut()
            try await site.write("Condition", "later")
            try await site.ada.stamp("basis", end(consent))
            let objection = try await site.sign("deny", to: site.clinic)
            try await site.reconnect(unseen: [.revokeRole(person: site.ada.id, role: "patient")])
            try await site.officer.wait(
                "/outbox", for: "signed again", "\(consent)", "\(objection)")

            // The hospital still asks for Ada's records, and gets those of a later share only.
            try await site.clinic.put("Patient", "ben", #","name":[{"family":"Stone"}]"#)
            try await site.clinic.share(patient: "ben", with: site.hospital)
            try await reader.wait("/fhir/Patient", for: "Stone", "Reed")
            #expect(try await reader.find("Condition").isEmpty)

            for id in [consent, objection] {
                #expect(try await site.doctor.get("/fhir/Patient/ada").status == 404)
                try await site.doctor.stamp(
                    "basis", end(id), approvedBy: [site.clinic.administrator])
            }
            #expect(try await site.doctor.get("/fhir/Patient/ada").status == 200)
            try await site.officer.wait("/api/v1/outbox", for: #""withdrawals":[]"#)
        }
    }
}
