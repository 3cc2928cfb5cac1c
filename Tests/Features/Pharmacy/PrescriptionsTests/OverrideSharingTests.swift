import FHIR
import LedgerCore
@testable import NodeTestSupport
import Testing

/// A DetectedIssue repeats what it implicates, and goes no further than that.
@Suite(.features) struct OverrideSharingTests {
    private let own = #","patient":{"reference":"Patient/41"}"#
    private let path = "/fhir/DetectedIssue"

    @Test(arguments: [true, false]) func issueInheritsRestrictions(isByName: Bool) async throws {
        try await TestNetwork.with(["Hospital", "Clinic"]) { net in
            let patient = try await net[0].enrolPatient("41")
            let local = try await net[0].enrol(.practitioner)
            let reader = try await net[1].enrol(.practitioner)
            let names = ["early", "later", "old", "kept"]
            for name in names {
                try await net[0].put(
                    "AllergyIntolerance", name,
                    own + #","recordedDate":"\#(name == "old" ? 2015 : 2020)-05-01""#)
                try await net[0].put(
                    "DetectedIssue", name,
                    own + #","status":"final","detail":"Quotes \#(name)","#
                        + #""implicated":[{"reference":"AllergyIntolerance/\#(name)"}]"#)
            }
            func expect(_ person: TestPerson, sees names: Set<Substring>) async throws {
                try await net.eventually("only \(names) are quoted") {
                    try await Set(person.get(path).text.matches(of: /Quotes (\w+)/).map { $0.1 })
                        == names
                }
            }
            let moved = #","patient":{"reference":"Patient/42"}"#
            try await net[0].put("Patient", "42")
            try await net[0].put("AllergyIntolerance", "early", moved)
            let named = isByName ? names.map { "DetectedIssue/\($0)" } : []
            _ = try await net[0].party.share("41", named, with: net[1].id)
            try await expect(reader, sees: ["later", "old", "kept"])
            if isByName {
                try await net[0].put("AllergyIntolerance", "later", moved)
            } else {
                _ = try await local.send("DELETE", "/fhir/DetectedIssue/later")
            }
            try await expect(reader, sees: ["old", "kept"])
            #expect(try await reader.find("AllergyIntolerance").isEmpty == isByName)

            try await patient.consent(
                about: "41", #""type":"deny","dataPeriod":{"start":"2015","end":"2015"}"#)
            try await expect(reader, sees: ["kept"])
            #expect(try await local.get("\(path)/old").status == 404)
            let found = try await local.get(path)
            #expect(found.shows("Quotes kept") && !found.shows("Quotes old"))
        }
    }

}
