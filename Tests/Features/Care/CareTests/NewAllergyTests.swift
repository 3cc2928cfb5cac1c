import LedgerCore
import Testing

@testable import NodeTestSupport

@Suite struct NewAllergyTests {
    @Test func anAllergyIsSavedAndCheckedAgainstCurrentMedicines() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let (site, form) = (network[0], "/care/patients/p/allergy")
            let doctor = site.administrator
            _ = try await site.put("Patient", "p")
            _ = try await site.put("Patient", "q")
            _ = try await site.put(
                "MedicationStatement", "m",
                #","status":"active","subject":{"reference":"Patient/p"},"#
                    + #""medicationCodeableConcept":{"text":"Amoxicillin 500 mg"}"#)
            for (substance, words) in [
                ("PCN", "Allergy to a current medicine"), ("Xqzzyl", "Not checked"),
            ] {
                let next = try await doctor.save(form, ["substance": substance])
                #expect(try await doctor.get(next).shows("Allergy saved", substance, words))
                #expect(try await doctor.get(next.replacing("/p/", with: "/q/")).status == 404)
            }
            #expect(try await doctor.save(form, ["substance": "ibuprofen"]) == "/patients/p")
            _ = try await doctor.id(of: "AllergyIntolerance?code=5640")
        }
    }
}
