import Contracts
import FHIR
import Identity
import LedgerCore
@testable import NodeTestSupport
@testable import PublicHealth
import Testing

/// Results in other shapes, and the queue of those that Cairn cannot judge.
extension ReportingStory {
    private func result(_ id: String, _ code: String, _ more: String, status: String = "final")
        async throws
    {
        try await hospital.put(
            "Observation", id,
            #","status":"\#(status)","code":\#(concept(code, CodeList.loinc)),"#
                + #""subject":{"reference":"Patient/ada"},"# + more)
    }

    func resultsAreReportedOrAskedAbout() async throws {
        let doctor = try await hospital.enrol(.practitioner)
        let queue = api + "/questions"
        let equivocal = #""valueString":"equivocal""#
        try await result("old", "48508-6", equivocal + #","effectiveDateTime":"2001-02-03""#)
        try await result("clear", "625-4", #""valueString":"No Salmonella isolated""#)
        try await result(
            "stool", "625-4", #""valueCodeableConcept":\#(concept("27268008"))"#,
            status: "preliminary")
        try await result("swab", "48508-6", equivocal)
        try await officer.wait(api + "/cases", for: "Observation/stool", "Salmonellosis")
        let waiting = try await doctor.wait(queue, for: #""total":1"#, "equivocal")
        for person in [doctor, privacy] {
            #expect(try await person.get("/api/v1/inbox").shows("case-question"))
            #expect(try await person.get("/possible-cases").shows("Observation/swab"))
        }
        #expect(try await !privacy.page(queue).contains("equivocal"))

        let path = queue + "/" + (try required(waiting.json.at("questions.id")))
        #expect(try await privacy.post(path, json: #"{"isCase":true}"#).status == 403)
        #expect(try await doctor.post(path, json: #"{"isCase":true}"#).status == 200)
        #expect(try await doctor.post(path, json: #"{"isCase":false}"#).status == 409)
        try await officer.wait(api + "/cases", for: "Observation/swab", CaseReport.reviewed)
        #expect(try await !doctor.page("/api/v1/inbox").contains("case-question"))

        // A changed result is asked about again, and its report stands until somebody denies it.
        try await result("stool", "625-4", #""valueString":"See below""#, status: "corrected")
        try await result("swab", "48508-6", #""valueString":"borderline""#, status: "corrected")
        try await doctor.wait(queue, for: #""total":2"#, "borderline", "See below")
        #expect(try copies().count == 2)
        try await result("stool", "625-4", #""valueString":"No growth""#, status: "corrected")
        let again = try await doctor.wait(queue, for: #""total":1"#, "borderline")
        let denial = queue + "/" + (try required(again.json.at("questions.id")))
        #expect(try await doctor.post(denial, json: #"{"isCase":false}"#).status == 200)
        try await network.eventually("both are retracted") { try copies().isEmpty }

        // Another result of its panel denies it.
        try await result("growth", "625-4", #""valueString":"Not isolated""#)
        try await result("isolate", "625-4", #""valueString":"Pending""#, status: "registered")
        try await result(
            "panel", "625-4",
            #""hasMember":[{"reference":"Observation/growth"},{"reference":"Observation/isolate"}]"#
        )
        try await result("isolate", "625-4", #""valueString":"Salmonella""#)
        try await doctor.wait(queue, for: #""total":1"#, "Not isolated")
        #expect(try copies().isEmpty)

        // No doctor may read it.
        try await privacy.label("Observation", "isolate", as: "psy")
        try await privacy.setPolicy(restricting: .all)
        for person in [doctor, privacy] {
            try await person.wait(queue, for: #""chart":"ada""#, "Ada")
            #expect(try await !person.page(queue).contains("Salmonell"))
            #expect(try await person.get("/api/v1/inbox").shows("case-question"))
        }
        try await privacy.setPolicy()
        try await result("isolate", "625-4", equivocal, status: "entered-in-error")
        try await doctor.wait(queue, for: #""total":0"#)

        // Collected long ago, and issued since.
        let times = #","effectiveDateTime":"2001-02-03","issued":"2100-01-01T00:00:00Z""#
        try await result("old", "48508-6", equivocal + times)
        try await doctor.wait(queue, for: #""total":1"#)
        try await result("old", "48508-6", equivocal, status: "entered-in-error")
        try await doctor.wait(queue, for: #""total":0"#)
    }
}
