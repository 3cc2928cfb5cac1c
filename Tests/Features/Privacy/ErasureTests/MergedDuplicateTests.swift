import ClientKit
import FeatureKit
import LedgerCore
import LedgerRuntime
@testable import NodeTestSupport
import RecordStore
import Testing

/// What the console's approval of an erasure does about the patient's other registrations.
@Suite(.features) struct MergedDuplicateTests {
    private static func merged(_ name: String, into survivor: String) -> String {
        #","name":[{"family":"\#(name)"}],"#
            + #""link":[{"type":"replaced-by","other":{"reference":"Patient/\#(survivor)"}}]"#
    }

    @Test func aRequestDoesNotOutlastTheMergeThatWidenedIt() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let hospital = network[0]
            let officer = try await hospital.enrol(.privacyOfficer)
            let both = [
                try await hospital.put("Patient", "ada"),
                try await hospital.put("Patient", "ben", Self.merged("Moss", into: "ada")),
            ]
            let request = ErasureContractCommand.request(
                records: both, ground: "unlawful", reason: nil)
            let id = try await officer.stamp("erasure", request.bytes)
            try await hospital.put("Patient", "ben")
            let scope = try await officer.get("/api/v1/erasures/scope?subject=ada&ground=unlawful")
            #expect(scope.status == 409 && scope.shows("\(id)"))
            let approval = ErasureContractCommand.decide(id, approved: true, reason: "checked")
            await #expect(throws: (any Error).self) {
                try await officer.stamp("erasure", approval.bytes)
            }
            #expect(try await hospital.administrator.find("Patient").count == 2)
        }
    }

    @Test func duplicatesAreErasedWithTheSurvivorUnlessHeldButNotViceVersa() async throws {
        try await TestNetwork.with(["Hospital"], configure: { $0.erasureDelayDays = 7 }) {
            network in
            let hospital = network[0]
            let officer = try await hospital.enrol(.privacyOfficer)
            try await officer.keepNothing()
            let ada = try await hospital.enrolPatient("ada")
            let ben = try await hospital.enrolPatient("ben")
            let cy = try await hospital.enrolPatient("cy-old", Self.merged("Cyr", into: "cy"))
            try await hospital.put("Patient", "cy")
            try await hospital.put("Patient", "ada-old", Self.merged("Quil", into: "ada"))
            try await hospital.put("Patient", "ada-older", Self.merged("Qill", into: "ada-old"))
            try await hospital.put(
                "Condition", "c", #","subject":{"reference":"Patient/ada-older"}"#)
            let held = try await hospital.put("Patient", "ben-old", Self.merged("Mos", into: "ben"))
            let hold = ErasureContractCommand.hold(
                records: [held], patients: true, reason: "lawsuit")
            try await officer.stamp("erasure", hold.bytes)

            let dee = try await hospital.enrolPatient("dee")
            try await network.pass(days: 8)
            let early = try await dee.sign(
                try await dee.post("/patients/dee/erasure", form: ["understood": "yes"]))
            let late = try await hospital.put("Patient", "eve", Self.merged("Eve", into: "dee"))
            let page = try await officer.page("/erasures/\(try #require(early.first))")
            #expect(page.contains("Not included") && page.contains("after the request"), "\(page)")
            let alone = ErasureContractCommand.request(
                records: [late], ground: "patient-request", reason: "checked")
            await #expect(throws: (any Error).self) {
                try await officer.stamp("erasure", alone.bytes)
            }

            for (patient, id, words, commands) in [
                (
                    ada, "ada", ["Merged duplicate", "Quil", "Qill", "Condition (1), Patient (2)"],
                    2
                ),
                (ben, "ben", ["Not included", "Mos", "is under a legal hold"], 1),
                (cy, "cy-old", ["Not included", "Patient/cy."], 1),
            ] {
                let asked = try await patient.sign(
                    try await patient.post("/patients/\(id)/erasure", form: ["understood": "yes"]))
                let path = "/erasures/\(try #require(asked.first))"
                let review = try await officer.page(path)
                #expect(words.allSatisfy { review.contains($0) }, "\(review)")
                let approval = try await officer.post(path, form: ["decision": "checked"])
                let signed = try await officer.sign(approval)
                #expect(signed.count == commands, "\(id)")
                for erasure in asked + signed.dropLast() {
                    try await officer.wait("/erasures/\(erasure)", for: "Download the certificate")
                }
            }
            let left = try await hospital.administrator.find("Patient").compactMap { $0.at("id") }
            #expect(left.sorted() == ["ben-old", "cy", "dee"])
            #expect(try await hospital.administrator.find("Condition").isEmpty)
        }
    }
}
