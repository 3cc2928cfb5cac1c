import FHIR
import Identity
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

        // A changed result is asked about again.
        try await result("stool", "625-4", #""valueString":"No growth""#, status: "corrected")
        try await result("swab", "48508-6", #""valueString":"borderline""#, status: "corrected")
        try await doctor.wait(queue, for: #""total":1"#, "borderline")
        try await network.eventually("both are retracted") { try copies().isEmpty }
        try await result("swab", "48508-6", equivocal, status: "entered-in-error")
        try await doctor.wait(queue, for: #""total":0"#)
    }
}
