import CairnKit
@testable import NodeTestSupport
import Testing

/// Access, labels and erasure follow a record into what is made from it.
@Suite(.features) struct LineageTests {
    private let subject = #","subject":{"reference":"Patient/41"}"#

    @Test func quotesOfAnotherMembersMedicineFollowIt() async throws {
        try await TestNetwork.with(["Clinic", "Hospital"]) { net in
            let patient = try await net[0].enrolPatient("41")
            let officer = try await net[0].enrol(.privacyOfficer)
            let doctor = net[1].administrator
            let nurse = try await net[1].enrol(.nurse)
            try await net.agree()
            let medicine = subject + #","medicationCodeableConcept":{"text":"Zopiclone"}"#
            let id = try await net[0].put(
                "MedicationStatement", "m", medicine + #","status":"active""#)
            try await patient.consent(
                about: "41",
                #""type":"permit","actor":[{"reference":{"identifier":"#
                    + #"{"system":"urn:cairn:member","value":"\#(net[1].id)"}}},"#
                    + #"{"reference":{"identifier":"#
                    + #"{"system":"urn:cairn:person","value":"\#(doctor.id)"}}}]"#)
            try await doctor.wait("/fhir/MedicationStatement", for: "Zopiclone")
            try await net[1].put("Patient", "41")
            let quotes = [
                try await net[1].put(
                    "DetectedIssue", "q",
                    #","status":"final","detail":"Zopiclone","#
                        + #""patient":{"reference":"Patient/41"},"#
                        + #""implicated":[{"reference":"MedicationStatement/\#(id)"}]"#),
                try await net[1].put(
                    "MedicationStatement", "q",
                    medicine + #","status":"stopped","identifier":"#
                        + #"[{"system":"\#(Lineage.stopSystem)","value":"\#(id)"}]"#),
            ]
            func shown(to person: TestPerson) async throws -> Int {
                var count = 0
                for type in ["DetectedIssue", "MedicationStatement"] {
                    for path in ["/q", "?_id=q", "/q/_history"]
                    where try await person.get("/fhir/" + type + path).shows("Zopiclone") {
                        count += 1
                    }
                }
                return count
            }
            #expect(try await shown(to: doctor) == 6)
            #expect(try await shown(to: nurse) == 0)
            try await officer.label("MedicationStatement", "m", as: "sud")
            try await net.eventually("the quotes are hidden") { try await shown(to: doctor) == 0 }
            let outcome = try await officer.erase(.record("MedicationStatement/m"))
            #expect(
                outcome.shows("\(quotes[0])", "\(quotes[1])", "quotes an erased"), "\(outcome.text)"
            )
            #expect(try await shown(to: doctor) == 0)
        }
    }

    @Test func derivedRecordsShareLabelsAndErasure() async throws {
        try await PrescriptionStage.with(["Pharmacy"]) { stage in
            let hospital = stage.net[0]
            let officer = try await stage.net[0].enrol(.privacyOfficer)
            #expect(
                try await stage.pharmacists[1].dispense(stage.prescribe("p"), "10").status < 300)
            try await officer.label("MedicationRequest", "p", as: "hiv")
            try await stage.pharmacists[1].wait("/fhir/MedicationDispense", for: #""HIV""#)
            let outcome = try await officer.erase(.record("MedicationRequest/p"))
            #expect(outcome.shows("MedicationDispense", "may require"), "\(outcome.text)")

            let answers = try await hospital.put(
                "QuestionnaireResponse", "a", subject + #","status":"completed""#)
            let score = try await hospital.put(
                "Observation", "s",
                subject + #","status":"final","code":{"text":"Score"},"#
                    + #""derivedFrom":[{"reference":"QuestionnaireResponse/a"}]"#)
            let records = hospital.node.records
            try await officer.label("Observation", "s", as: "sud")
            #expect(try records.index.found(record: answers)?.data.sensitivity.codes == ["sud"])
            for record in [answers, score] {
                #expect(
                    try await Set(records.erasure.scope(.record("\(record)")).map(\.record)) == [
                        answers, score,
                    ])
            }
        }
    }
}
