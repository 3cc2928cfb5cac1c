import Foundation
import Testing

/// Research, public health and the connectors, as the demo sets them up.
extension WholePathTests {
    @Test func researchersAndOfficersFindTheirWork() async throws {
        let person = try FullDemo.current.person("researcher")
        let counted = try await CairnBinary.run([
            "cohort", "count", "Condition?code=44054006", "--by", "gender", "--json",
            "--server", person.url, "--wallet", person.wallet,
        ])
        let result = try #require(
            try JSONSerialization.jsonObject(with: Data(counted.stdout.utf8)) as? [String: Any])
        // The institute alone has 281. The noise is below 130 in all but one run in a billion.
        #expect((150...430).contains(result["total"] as? Int ?? 0), "\(counted)")
        #expect(Self.list(result, "groups").count == 4 && result["missing"] as? [String] == [])
        #expect(try await FullDemo.current.client("researcher").count("Patient?") == 0)

        let browser = try await Browser.start(width: 1_600)
        let researcher = try await logIn("researcher", browser)
        try await researcher.open("/cohorts", until: "Diagnosis codes")
        try await researcher.fill(["diagnosis": "44054006", "measure": "4548-4"])
        try await researcher.click("Age band")
        try await researcher.click("Count patients")
        try await researcher.see("By age band")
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
