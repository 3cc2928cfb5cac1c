import CairnKit
import TestSupport
import Testing

@testable import NodeTestSupport

extension DefaultTeamTests {
    /// Three sensitive charts raise the officer's notice, and three reads are more than a glance.
    @Test func aFamilyDoctorIsNotReportedUnlessSheNamedHerself() async throws {
        try await withDefaults { net in
            let site = net[0]
            let officer = site.administrator
            let doctor = try await site.enrol(.practitioner)
            let other = try await site.enrol(.practitioner)
            let patients = ["a", "b", "c"]
            for id in patients {
                try await register(id, at: site)
                try await site.put(
                    "Patient", id,
                    #","name":[{"family":"Reed"}],"generalPractitioner":[\#(named(doctor))]"#)
                #expect(try await doctor.get("/fhir/Condition/secret-\(id)").status == 200)
            }
            let list = try await doctor.save(
                "/care/recalls",
                [
                    "name": "Due", "with": "Condition?code:text=Asthma",
                    "without": "Immunization?vaccine-code=88", "months": "6",
                ])
            for _ in 0..<3 { #expect(try await doctor.get(list).shows("Reed")) }
            #expect(try await !officer.get("/inbox").shows("whom they do not treat"))
            #expect(try await !officer.get("/access-report").shows("No visit, order"))

            for id in patients {
                #expect(try await open(id, as: other) == 200)
                let patient =
                    #"{"resourceType":"Patient","id":"\#(id)","name":[{"family":"Reed"}],"#
                    + #""generalPractitioner":[\#(named(other))]}"#
                let written = try await other.put("/fhir/Patient/\(id)", json: patient)
                #expect(written.status == 200, "\(written.text)")
                #expect(try await other.get("/fhir/Condition/secret-\(id)").status == 200)
            }
            #expect(try await officer.get("/inbox").shows("whom they do not treat"))
        }
    }
}
