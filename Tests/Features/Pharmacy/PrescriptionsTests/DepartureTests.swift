import ClientKit
import Contracts
import FHIR
import FeatureKit
import LedgerCore
import LedgerRuntime
import NodeSupport
import Testing

@testable import NodeTestSupport

/// A practice leaves the network.
@Suite(.features) struct DepartureTests {
    @Test func itsPrescriptionsEndAndOthersKeepWhatTheyHave() async throws {
        try await TestNetwork.with(["Hospital", "Practice"]) { net in
            let hospital = net[0]
            let practice = net[1]
            let pharmacist = try await hospital.enrol(.pharmacist)
            let stranger = try await hospital.enrolPatient("7")
            let stage = PrescriptionStage(
                net: net, doctor: try await practice.enrol(.practitioner),
                patient: try await practice.enrolPatient("41"), pharmacists: [pharmacist])
            let token = try await stage.prescribe("rx")
            let dispensed = try await pharmacist.dispense(token, "10", key: "k")
            let dispense = try #require(try dispensed.json.at("dispense"), "\(dispensed.text)")
            try await practice.share(patient: "41", with: hospital)
            try await hospital.administrator.wait("/fhir/MedicationRequest", for: "Amoxicillin")

            let effects = try await hospital.administrator.get(
                "/api/v1/network/removals/\(practice.id)")
            #expect(
                effects.shows("1 open prescription can", "keeps 1 dispense", "1 share from it"),
                "\(effects.text)")
            try await practice.administrator.stamp("members", Act.strike(practice.id), version: 3)
            try await net.agree()

            let left = "Practice has left the network"
            let refusals = [
                try await pharmacist.dispense(token, "10"),
                try await pharmacist.ask("status", ["token": token]),
            ]
            for reply in refusals {
                #expect(reply.status == 410 && reply.shows(left, "a new one"), "\(reply.text)")
            }
            #expect(try await pharmacist.post("/pharmacy", form: ["token": token]).shows(left))
            #expect(try await pharmacist.dispense(token, "10", key: "k").shows("was dispensed as"))
            let write = try await stage.doctor.post(
                "/fhir/Patient", json: #"{"resourceType":"Patient"}"#)
            #expect(write.status == 410 && write.shows(left), "\(write.text)")
            let health = try await stage.doctor.get("/readyz")
            #expect(health.shows(left) && !health.shows("offline"), "\(health.text)")
            let own = try await stage.patient.page("/prescriptions/rx")
            #expect(own.contains(left) && !own.contains(token))
            for person in [stage.patient, stage.doctor, pharmacist] {
                #expect(try await person.page("/inbox").contains("/departures"))
                #expect(try await person.page("/departures").contains(left))
            }
            #expect(try await !stranger.page("/departures").contains(left))

            let copies = try await hospital.administrator.find("MedicationRequest")
            #expect(copies.count == 1)
            let page = try await pharmacist.page(
                "/pharmacy/dispenses/" + dispense.trimmingPrefix("MedicationDispense/"))
            #expect(page.contains("Dispensed: 10") && page.contains(left))
            let undone = try await pharmacist.ask("undo", ["dispense": dispense])
            #expect(undone.status == 200 && undone.shows(left), "\(undone.text)")
            #expect(try await pharmacist.get("/fhir/\(dispense)").shows("entered-in-error"))
        }
    }

    @Test func aNodeThatWasOffLearnsOfItsRemoval() async throws {
        try await TestNetwork.with(["Hospital", "Pharmacy", "Practice"]) { net in
            try await net.stop(net[2])
            try await net[0].administrator.stamp(
                "members", Act.strike(net[2].id), version: 3, approvedBy: [net[1].administrator])
            let removal = try #require(try net[0].node.engine.state.member(net[2].id)).until
            try await net[0].put("Patient", "later")
            try await net[2].start()
            try await net[2].administrator.wait("/readyz", for: "Practice has left the network")
            #expect(net[2].node.engine.head.tip.height == removal)
            let page = try await net[2].administrator.page("/network")
            #expect(!page.contains("unavailable") && !page.contains("Not final yet"), "\(page)")
        }
    }
}
