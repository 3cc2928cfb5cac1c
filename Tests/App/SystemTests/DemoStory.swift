import Foundation
import Testing

/// What a newcomer finds in the demo.
extension DemoTests {
    /// By the label on the start page: who logs in, and what waits on their home page.
    private static let homes = [
        ("patient", "Maren Castellanos", "Before your diabetes review"),
        ("doctor", "Solberg", "Maren Castellanos"),
        ("clinic-doctor", "Lindqvist", "Tobias Wrenfield"),
        ("nurse", "Osei", "Maren Castellanos"),
        ("clerk", "Ferraro", "Rafael Sotto"),
        ("technician", "Wilk", "Basic metabolic panel"),
        ("radiographer", "Mbeki", "Chest X-ray"),
        ("privacy-officer", "Brandvold", "Calloway"),
        ("administrator", "Iriarte", "midwife"),
    ]

    /// At the hospital Maren sees the clinic's prescription, and its doctor finds her once.
    func expectOneRecord(_ report: RunningDemo.Report, isSharedWithTheDoctor: Bool) async throws {
        let maren = report.people[0]
        let doctor = report.people[1]
        let id = try #require(maren.patient)
        let everything = "/fhir/Patient/\(id)/$everything?_type=MedicationRequest&_count=200"
        for (person, seesTheClinic) in [(maren, true), (doctor, isSharedWithTheDoctor)] {
            let client = try await client(person.url, person.wallet)
            let answer = try await client.get(everything)
            #expect(answer.status == 200 && answer.text.contains("Amoxicillin"), "\(answer)")
            #expect(answer.text.contains("Metformin 1000") == seesTheClinic, "\(person.name)")
            #expect(try await client.count("Patient?given=Maren&family=Castellanos") == 1)
        }
    }

    /// Logs in as everybody from the hospital's start page, on a wide and a narrow screen.
    func expectHomes(_ report: RunningDemo.Report, _ browser: Browser) async throws {
        try await browser.open(report.members[0].url)
        #expect(
            try await browser.number("document.querySelectorAll('.sample-people a').length")
                == Double(Self.homes.count))
        try await expectAFittingPage("start", browser)
        for (label, name, work) in Self.homes {
            try await logIn(as: label, report, browser)
            #expect(
                try await browser.text("document.querySelector('.me').textContent")
                    .contains(name))
            let text = try await browser.text("document.querySelector('main').innerText")
            #expect(text.contains(work), "\(label): \(text)")
            try await expectAFittingPage(label, browser)
            try await browser.forget()
        }
        let proxied = try await HTTPClient(url: report.members[0].url).send(
            "POST", "/console/sample", Data(#"{"label":"doctor"}"#.utf8), type: "application/json",
            headers: ["X-Forwarded-For": "192.0.2.1"])
        #expect(proxied.status == 404 && proxied.headers["set-cookie"] == nil, "\(proxied)")
    }

    /// Maren signs at the hospital for her account at the clinic, with the keys of her login.
    func withdrawConsent(_ report: RunningDemo.Report, _ browser: Browser) async throws {
        let maren = report.people[0]
        let doctor = report.people[1]
        let id = try #require(maren.patient)
        try await logIn(as: "patient", report, browser)
        try await browser.open("\(maren.url)/patients/\(id)/sharing")
        try await expectAFittingPage("sharing", browser)
        try await browser.run("document.querySelector('section button[data-end]').click()")
        let client = try await client(doctor.url, doctor.wallet)
        try await Network.eventually("the hospital learns of the withdrawal") {
            let count = try await client.count("MedicationRequest?patient=\(id)&status=active")
            return (count == 0, "\(count) active prescriptions")
        }
    }

    /// How many there are of the things that the story creates.
    func storyCounts(_ report: RunningDemo.Report) async throws -> [Int] {
        var counts: [Int] = []
        for member in report.members {
            let client = try await client(member.url, member.wallet)
            for (path, name) in [
                ("shares", "shares"), ("emergencies", "emergencies"), ("people", "people"),
                ("ledger/main/proposals", "proposals"),
            ] {
                let answer = try await client.get("/api/v1/\(path)")
                counts.append(try #require(answer.object[name] as? [Any], "\(answer)").count)
            }
            for search in ["ServiceRequest?status=active", "Appointment", "Practitioner"] {
                counts.append(try await client.count(search))
            }
        }
        return counts
    }

    func logIn(
        as label: String, _ report: RunningDemo.Report, _ browser: Browser
    ) async throws {
        try await browser.open(report.members[0].url)
        try await browser.run("document.querySelector('a[href$=\"#as=\(label)\"]').click()")
        try await browser.wait(
            "document.querySelector('[data-do=leave]') && document.readyState === 'complete'")
    }

    func expectAFittingPage(_ name: String, _ browser: Browser) async throws {
        for width in [360, 1_600] {
            try await browser.become(width: width, isDark: false)
            let needed = try await browser.number("document.documentElement.scrollWidth")
            #expect(needed <= Double(width), "\(name) scrolls sideways at \(width) px")
            try await browser.picture("demo-\(name)-\(width)", isWhole: true)
        }
        #expect(try await browser.complaints() == [], "\(name)")
    }
}
