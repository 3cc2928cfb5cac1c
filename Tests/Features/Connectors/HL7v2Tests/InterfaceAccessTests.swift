import FHIR
import HL7v2
import LedgerCore
@testable import NodeTestSupport
import RecordStore
import Testing

@Suite(.features) struct InterfaceAccessTests {
    @Test func aReceiverGetsOnlyExportsAndHearsOfErasure() async throws {
        try await TestNetwork.with(["Hospital", "Laboratory"]) { network in
            let hospital = network[0]
            let receiver = network[1].administrator
            let doctor = hospital.administrator
            let officer = try await hospital.enrol(.privacyOfficer)
            let ada = try await hospital.enrolPatient("p")
            try await ada.forbidExports(of: "p")
            try await Feed.with(network[1].node, receiver.mllp) { feed in
                var settings = MLLPSettings()
                settings.name = "lab"
                settings.topics = [.adt]
                settings.receiver = ("127.0.0.1", feed.port)
                let sender = try InterfaceSender(
                    to: ("127.0.0.1", feed.port), settings, as: doctor.id, node: hospital.node,
                    logger: Feed.logger)
                try await Feed.running(sender) {
                    try await hospital.put(
                        "Patient", "p", ada.identifier + #","name":[{"family":"Quist"}]"#)
                    try await doctor.wait("/api/v1/hl7v2/interfaces", for: "or export it")
                    try await officer.set(receiver: "lab", to: "stopped")
                    try await doctor.save("/interfaces/lab", ["do": "resend", "message": "all"])
                    try await doctor.wait("/api/v1/hl7v2/interfaces", for: "has stopped")
                    #expect(try await receiver.find("Patient").isEmpty)
                    try await officer.set(receiver: "lab", to: "treatment")
                    try await receiver.wait("/fhir/Patient", for: "Quist")
                    #expect(try await ada.get("/patients/p/sharing").shows("forbid exports", "lab"))
                    #expect(
                        try await ada.get("/patients/p/access-log").shows(
                            "lab (by HL7)", "received copies"))
                    let outcome = try await officer.erase(.subject("p"))
                    #expect(
                        outcome.shows("sent to lab (by HL7)", "ask its operator"), "\(outcome.text)"
                    )
                    // As a receiver, Cairn refuses to delete a person.
                    #expect(try await receiver.get("/api/v1/hl7v2/interfaces").shows("A29"))
                }
            }
        }
    }

    /// A registration clerk reads Patients, but no orders.
    @Test func unreadableRecordsAreParkedAndSentOnesAreAudited() async throws {
        try await TestNetwork.with(["Hospital", "Laboratory"]) { network in
            let hospital = network.members[0]
            let laboratory = network.members[1]
            let clerk = try await hospital.enrol(.registrationClerk)
            let doctor = hospital.administrator
            try await Feed.with(laboratory.node, laboratory.administrator.mllp) { feed in
                var settings = MLLPSettings()
                settings.name = "lab"
                settings.topics = [.adt, .orders]
                let sender = try InterfaceSender(
                    to: ("127.0.0.1", feed.port), settings, as: clerk.id, node: hospital.node,
                    logger: Feed.logger)
                try await Feed.running(sender) {
                    try await hospital.put("Patient", "p", #","name":[{"family":"Quist"}]"#)
                    try await hospital.put(
                        "ServiceRequest", "s",
                        #","status":"active","intent":"order","code":{"text":"Swab"},"#
                            + #""subject":{"reference":"Patient/p"}"#)
                    let reply = try await doctor.wait(
                        "/api/v1/hl7v2/interfaces", for: "may not read", #""parked_count":1"#)
                    #expect(try await laboratory.administrator.find("Patient").count == 1)
                    #expect(try await laboratory.administrator.find("ServiceRequest").isEmpty)
                    try await hospital.enrol(.privacyOfficer).wait(
                        "/fhir/AuditEvent?patient=p", for: "MLLP lab", "\(clerk.id)")

                    let id = try #require(
                        JSONDocument(parsing: reply.text).root.at("interfaces.parked.id"))
                    let pharmacist = try await hospital.enrol(.pharmacist)
                    #expect(try await pharmacist.get("/fhir/ServiceRequest/s").status == 404)
                    #expect(try await pharmacist.get("/parked-messages/\(id)").status == 404)
                    #expect(try await doctor.page("/parked-messages/\(id)").contains("ORC|NW"))
                    #expect(try await doctor.page("/home").contains("1 parked"))
                    _ = try await doctor.save("/interfaces/lab", ["do": "dismiss", "message": id])
                    #expect(try await doctor.page("/interfaces").contains("Nothing is parked"))
                    let form = ["do": "dismiss", "message": "all"]
                    #expect(try await doctor.save("/interfaces/lab", form) == "/interfaces")
                }
            }
        }
    }
}
