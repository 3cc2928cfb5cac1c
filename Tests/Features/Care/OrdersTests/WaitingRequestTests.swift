import CairnKit
import Testing

@testable import NodeTestSupport

/// What a patient asks opens her chart until it is answered, whether or not a page has listed it.
@Suite(.features) struct WaitingRequestTests {
    @Test(arguments: ["/patients/ada/messages", "/corrections/Observation/z/request"])
    func aWaitingRequestOpensTheChartWithoutAListing(form: String) async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let site = network[0]
            let doctor = try await site.staff(.practitioner, "Dr. Okafor")
            let officer = try await site.enrol(.privacyOfficer)
            let ada = try await site.enrolPatient("ada")
            try await site.put(
                "Observation", "z",
                #","subject":{"reference":"Patient/ada"},"status":"final","#
                    + #""code":{"coding":[{"system":"http://loinc.org","code":"2823-3"}]},"#
                    + #""valueString":"4.1 mmol/L""#)
            try await officer.setPolicy(treatingOnly: true)
            let result = "/fhir/Observation/z"
            #expect(try await doctor.get(result).status != 200)

            let next = try await ada.save(form, ["text": "Is this right?"])
            try await doctor.wait(result, for: "4.1 mmol")
            try await network.restart(site)
            try await doctor.wait(result, for: "4.1 mmol")

            guard next.hasPrefix("/patient-messages/") else { return }
            #expect(try await doctor.save(next + "?seen=1", ["text": "Yes"]) == "/patient-messages")
            #expect(try await doctor.get(result).status != 200)
        }
    }
}
