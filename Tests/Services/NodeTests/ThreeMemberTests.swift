import FHIR
import LedgerCore
import MemberCalls
@testable import NodeTestSupport
import Testing

/// Three members over HTTP and mutual TLS, in this process.
@Suite(.features) struct ThreeMemberTests {
    @Test func aShareBetweenFollowersOutlastsRestartsAndDaysUntilItsErasure() async throws {
        try await TestNetwork.with(["Hospital", "Clinic", "Pharmacy"]) { network in
            let clinic = network[1]
            let pharmacy = network[2]
            for member in network.members {
                let others = network.members.filter { $0 !== member }
                #expect(others.allSatisfy { member.node.memberCalls.isReachable($0.id) })
            }
            let patient = try await clinic.enrolPatient("41", #","name":[{"family":"Quill"}]"#)
            let doctor = try await pharmacy.enrol(.practitioner, name: "Hart")
            try await clinic.share(patient: "41", with: pharmacy)
            try await doctor.wait("/fhir/Patient", for: "Quill")

            try await network.restart(clinic)
            try await network.restart(network[0])
            try await network.pass(days: 11)
            let renamed = #"{"resourceType":"Patient","id":"41","name":[{"family":"Roe"}]"#
            let written = try await clinic.administrator.byOwnKey.put(
                "/fhir/Patient/41", json: renamed + patient.identifier + "}")
            #expect(written.status == 200, "\(written.text)")
            try await doctor.wait("/fhir/Patient", for: "Roe")

            let officer = try await clinic.enrol(.privacyOfficer)
            try await officer.keepNothing()
            let asked = try await patient.sign(
                try await patient.post("/patients/41/erasure", form: ["understood": "yes"]))
            let request = "/erasures/\(try #require(asked.first))"
            try await officer.sign(try await officer.post(request, form: ["decision": "checked"]))
            try await officer.wait(request, for: "Download the certificate")
            #expect(try await doctor.find("Patient").isEmpty)

            try await pharmacy.put("Patient", "7")
            try await pharmacy.erase(patient: "7")
            #expect(try await doctor.get("/fhir/Patient/7").status != 200)
        }
    }
}
