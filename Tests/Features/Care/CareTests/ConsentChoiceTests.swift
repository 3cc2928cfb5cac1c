import CairnKit
import TestSupport
import Testing

@testable import NodeTestSupport

/// Whom a patient can name in a consent or an objection.
@Suite(.features) struct ConsentChoiceTests {
    @Test func aLargeHospitalOffersEveryCareTeam() async throws {
        try await Clinic.with { clinic in
            let ada = try await clinic.site.enrolPatient("ada")
            for numbers in [1_000..<1_260, 1_260..<1_520] {
                try await clinic.putAll(
                    numbers.map { ("CareTeam", "t\($0)", #","name":"Team \#($0)""#) })
            }
            #expect(try await ada.get("/patients/ada/consents").shows("Team 1000", "Team 1519"))
        }
    }
}
