import FHIR
import HL7v2
import LedgerCore
@testable import NodeTestSupport
import Testing

@Suite struct InterfaceAccessTests {
    /// A registration clerk reads Patients, but no orders.
    @Test func unreadableRecordsAreParkedAndSentOnesAreAudited() async throws {
        try await TestNetwork.with(["Hospital", "Laboratory"]) { network in
            let (hospital, laboratory) = (network.members[0], network.members[1])
            let (clerk, doctor) = (
                try await hospital.enrol(.registrationClerk), hospital.administrator
            )
            try await Feed.with(laboratory.node, laboratory.administrator.mllp) { feed in
                var settings = MLLPSettings()
                (settings.name, settings.topics) = ("lab", [.adt, .orders])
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
                    #expect(try await doctor.save("/channels/lab", form) == "/interfaces")
                }
            }
        }
    }
}
