import Contracts
import FHIR
import FeatureKit
import LedgerCore
@testable import NodeTestSupport
import OfflineWrites
import RecordStore
@testable import Sharing
import Testing

@Suite("A clinic's day without the network", .features)
struct OfflineDayTests {
    private static let token = "/api/v1/prescriptions/token"

    @Test func careGoesOnAndTheRestSaysWhyNot() async throws {
        try await OfflineSite.with { site in
            let doctor = site.doctor
            let technician = try await site.clinic.enrol(.laboratoryTechnician, name: "Tom Lab")
            _ = try await site.hospital.enrol(.laboratoryTechnician)
            let pharmacist = try await site.clinic.enrol(.pharmacist)
            try await site.hospital.put("Patient", "eve", #","name":[{"family":"Frost"}]"#)
            try await site.hospital.share(patient: "eve", with: site.clinic)
            _ = try await site.sign("permit", to: site.hospital)
            try await doctor.wait("/fhir/Patient", for: "Frost")
            let earlier = try #require(try await prescribe("earlier", site).json.at("token"))
            try await awaitNoNotice(site)
            try await site.cut()
            let check = try await doctor.post(
                "/api/v1/prescriptions/check", json: #"{"patient":"ada","medicine":"warfarin"}"#)
            #expect(check.shows("records may be out of date"), "\(check.text)")
            try await site.network.pass(days: 1)

            try await chart(site)
            try await expectACriticalResultIsTold(site, technician)
            try await expectPrescriptionsWait(site)
            try await expectRefusals(site, pharmacist)
            try await expectStatus(site)

            let writtenMs = site.network.nowMs
            try await site.network.pass(days: 2)
            try await site.reconnect()
            // A restart now must still find the orders that are not shared yet.
            #expect(Orders.startMs(site.clinic.node.engine) < writtenMs)
            try await awaitNoNotice(site)
            #expect(try await !doctor.get("/patients/ada/timeline").shows(#""pending""#))
            #expect(try await doctor.get("/prescriptions/new").shows(#"id="token""#, "Verified"))
            let dispense = try await pharmacist.post(
                "/api/v1/prescriptions/dispense", json: #"{"token":"\#(earlier)","quantity":"1"}"#)
            #expect(dispense.status == 409 && dispense.shows("cancelled"), "\(dispense.text)")
            try await site.hospital.administrator.wait("/fhir/ServiceRequest", for: "4548-4")
            try await site.hospital.administrator.wait("/fhir/AllergyIntolerance", for: "Latex")
        }
    }

    private func awaitNoNotice(_ site: OfflineSite) async throws {
        try await site.network.eventually("the copies are current") {
            try await !site.doctor.get("/patients/ada").shows("site-notice")
        }
    }

    private func prescribe(_ id: String, _ site: OfflineSite) async throws -> TestReply {
        try await site.write(
            "MedicationRequest", id,
            #","status":"active","intent":"order","medicationCodeableConcept":{"text":"\#(id)"},"#
                + #""dispenseRequest":{"quantity":{"value":30}}"#)
        return try await site.doctor.post(Self.token, json: #"{"prescription":"\#(id)"}"#)
    }

    private func chart(_ site: OfflineSite) async throws {
        let doctor = site.doctor
        let now = site.now
        try await doctor.save(
            "/care/patients/ada/note", ["type": "11506-3", "text": "Cough", "time": now])
        try await site.clinic.put(
            "Observation", "early",
            #","status":"final","code":{"text":"x"},"encounter":{"reference":"Encounter/visit"}"#)
        try await site.write("Encounter", "visit", #","status":"arrived","class":{"code":"AMB"}"#)
        try await site.network.eventually("it is filed under the visit's patient") {
            try site.clinic.node.records.index.found(type: "Observation", fhirID: "early")?.data
                .subject != nil
        }
        try await doctor.save("/care/patients/ada/allergy", ["substance": "Latex"])
        let order = try await doctor.save(
            "/new-order/ada",
            [
                "test": "4548-4", "priority": "routine", "indication": "Tired",
                "performer": "\(site.hospital.id)",
            ])
        #expect(try await doctor.get(order).shows("Not sent"))
        let glass = try await doctor.byOwnKey.post(
            "/api/v1/emergencies",
            form: ["identifier": "4711", "name": "Reed", "reason": "unconscious"])
        #expect(glass.status / 100 == 2, "\(glass.text)")
        #expect(try await doctor.get("/patients/ada").shows("Latex", "records are unavailable"))
        let check = try await doctor.post(
            "/api/v1/prescriptions/check", json: #"{"patient":"ada","medicine":"warfarin"}"#)
        #expect(check.shows("Other members' records are unavailable"), "\(check.text)")

        let pending = try #require(
            try await doctor.get("/patients/ada/timeline").json.at("pending"))
        let panel = try await doctor.get("/patients/ada/records/\(pending)")
        #expect(panel.status == 200 && !panel.shows(#""block":"#) && !panel.shows(#""height":"#))
    }

    private func expectACriticalResultIsTold(_ site: OfflineSite, _ technician: TestPerson)
        async throws
    {
        let order = try await site.doctor.save(
            "/new-order/ada",
            [
                "test": "24321-2", "priority": "routine", "indication": "Tired",
                "performer": "\(site.clinic.id)",
            ])
        #expect(try await !site.doctor.get("/inbox").shows("ritical"))
        try await technician.save(
            order + "/result",
            [
                "value-2823-3": "6.8", "status": "preliminary",
                "taken": site.now,
                "seen": technician.get(order + "/result").value("seen"),
            ])
        #expect(try await site.doctor.get("/inbox").shows("ritical"))
        #expect(try await !site.clinic.administrator.get("/inbox").shows("ritical"))
        try await site.network.pass(ms: 31 * 60_000)
        #expect(try await site.clinic.administrator.get("/inbox").shows("ritical"))
    }

    private func expectPrescriptionsWait(_ site: OfflineSite) async throws {
        #expect(try await prescribe("new", site).status == 503)
        let page = try await site.doctor.get("/prescriptions/new")
        #expect(
            page.shows("No pharmacy can dispense", "Not verified") && !page.shows(#"id="token""#))
        let cancelled = try await site.doctor.post(
            "/api/v1/prescriptions/cancel", json: #"{"prescription":"earlier"}"#)
        #expect(try cancelled.json.at("state") == "cancelled")
    }

    private func expectRefusals(_ site: OfflineSite, _ pharmacist: TestPerson) async throws {
        let waiting = site.clinic.node.outbox.status.waiting
        for reply in [
            try await pharmacist.get("/pharmacy"),
            try await pharmacist.post("/api/v1/prescriptions/dispense", json: "{}"),
            try await site.doctor.post("/fhir/Claim/$submit", json: "{}"),
            try await site.doctor.get("/billing/ada/policy"),
            try await site.clinic.administrator.post(
                "/people/\(pharmacist.id)/grant", form: ["role": "nurse"]),
        ] {
            #expect(reply.status == 503 && reply.shows("needs the network"), "\(reply.text)")
        }
        let vote = await #expect(throws: SharingParty.Refused.self) {
            try await site.clinic.administrator.stamp("approvals", [])
        }
        #expect(vote?.reason.contains("needs the network") == true)
        #expect(site.clinic.node.outbox.status.waiting == waiting)
    }

    private func expectStatus(_ site: OfflineSite) async throws {
        let waiting = site.clinic.node.outbox.status.waiting
        let administrator = site.clinic.administrator
        #expect(waiting >= 5)
        for path in ["/", "/patients/ada", "/inbox", "/patients/nobody"] {
            let page = try await site.doctor.get(path, headers: ["Accept": "text/html"])
            #expect(page.shows("offline since", "to be sent: \(waiting)."), "\(path)")
        }
        #expect(try await site.ada.get("/invitations/\(site.ada.id)").shows("offline since"))
        let home = try await site.ada.get("/")
        #expect(home.shows("offline since") && !home.shows("to be sent"))
        let ready = try await administrator.get("/readyz")
        #expect(ready.status == 200 && ready.shows("taking offline writes", "\(waiting) waiting"))
        #expect(try await administrator.get("/metrics").shows("cairn_outbox_waiting \(waiting)"))
        #expect(try await administrator.get("/api/v1/checks").shows("Writes waiting: \(waiting)."))
    }
}
