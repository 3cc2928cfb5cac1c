import Foundation
import Testing

/// Research, public health and the connectors, as the demo sets them up.
extension WholePathTests {
    @Test(.soak) func researchersAndOfficersFindTheirWork() async throws {
        let query = ["cohort", "count", "Condition?code=44054006", "--by", "gender"]
        let cost = try await asResearcher(query + ["--dry-run", "--json"])
        let result = try await asResearcher(query + ["--json"])
        #expect(cost["epsilon"] as? Double == 0.8)
        // The institute alone has 478. The noise is below 170 in all but one run in a billion.
        #expect((300...670).contains(result["total"] as? Int ?? 0), "\(result)")
        #expect(result["withinNoise"] as? Bool == false)
        try await demoModelsFindTheInventedEffects()
        #expect(Self.list(result, "groups").count == 4 && result["missing"] as? [String] == [])
        #expect(try await FullDemo.current.client("researcher").count("Patient?") == 0)

        let browser = try await Browser.start(width: 1_600)
        let researcher = try await logIn("researcher", browser)
        try await researcher.open("/cohorts", until: "Diagnosis codes")
        try await researcher.fill(["diagnosis": "44054006", "measure": "4548-4"])
        try await researcher.click("Age band")
        try await researcher.click("Check the cost")
        try await researcher.see("of its privacy budget left, and will have")
        try await look("cohort-cost", browser)
        try await researcher.click("Count patients")
        try await researcher.see("By age band")
        try await researcher.see("within the noise")
        try await look("cohort", browser)
        try await researcher.open("/models", until: "Metformin versus Glipizide")

        let officer = try await logIn("public-health-officer", browser)
        try await officer.open("/surveillance", until: "Gastrointestinal, Harbourside")
        try await look("surveillance", browser)
        try await officer.open("/case-reports", until: "Pertussis")

        let patient = try await logIn("patient", browser)
        try await patient.click("Access log")
        try await patient.see("received statistics on records")
        try await patient.open("/home", until: "Walking after pneumonia")
        try await patient.click("Walking after pneumonia")
        try await patient.see("Invited by Dr. Henrike Solberg")

        try await seeConnectedRecords(try await logIn("doctor", browser))
        try await browser.quit()
    }

    private func asResearcher(_ arguments: [String]) async throws -> [String: Any] {
        let person = try FullDemo.current.person("researcher")
        let run = try await CairnBinary.run(
            arguments + ["--server", person.url, "--wallet", person.wallet])
        let json = try JSONSerialization.jsonObject(with: Data(run.stdout.utf8))
        return try #require(json as? [String: Any], "\(run)")
    }

    /// The demo makes the manual's two fits. Each effect is within five standard errors of the one
    /// that the volunteers were given, and that error is small enough to show it.
    private func demoModelsFindTheInventedEffects() async throws {
        let models = Self.list(try await asResearcher(["study", "models", "--json"]), "models")
        let coefficients = models.flatMap { Self.list($0, "coefficients") }
        for (name, truth) in [("Age", 0.05), ("Body mass index", 0.2), ("Metformin", -1)] {
            let found = try #require(
                coefficients.first { $0["name"] as? String == name }, "\(models)")
            let value = try #require((found["estimate"] as? [String: Any])?["value"] as? Double)
            let error = try #require(found["standardError"] as? Double)
            #expect(abs(value - truth) < 5 * error && error < abs(truth), "\(found)")
        }
    }

    private func seeConnectedRecords(_ doctor: ConsoleDesk) async throws {
        try await doctor.see("1 import needs review")
        try await doctor.click("is above 130")
        try await doctor.see("beat/min")
        let chart = "document.querySelector('#main svg')?.outerHTML"
        try await doctor.browser.wait(chart)
        try await doctor.browser.run("window.before = \(chart)")
        try await doctor.browser.wait("\(chart) !== window.before")
        for (link, text) in [("24 images", "12 of 24"), ("Discharge summary", "Hospital course")] {
            try await doctor.open("/patients?q=Achterberg", until: "Gregor")
            try await doctor.click("Gregor")
            try await doctor.click(link)
            try await doctor.see(text)
        }
    }
}
