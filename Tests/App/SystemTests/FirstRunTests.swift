import Foundation
import Testing

/// Three people, each with a browser and a passkey of their own, and no command but `cairn serve`.
@Suite("From an empty folder to a patient's result") struct FirstRunTests {
    private static let born = "1984-05-17"

    @Test func aPatientReadsHerResultInSpanish() async throws {
        let folder = try TempFolder("first-run")
        let server = try await RunningServer.startInTerminal(folder.path + "/data")
        defer { withExtendedLifetime((folder, server)) {} }
        let link = try await server.setupLink()
        let url = link.components(separatedBy: "/setup")[0]

        let doctor = try await device(url, width: 1_280)
        try await setUp(doctor, link)
        let technician = try await device(url, width: 1_280)
        try await doctor.click("Invite a colleague")
        try await doctor.fill(["name": "Tomás Rivas", "role": "laboratory-technician"])
        try await doctor.submitAndSign()
        try await invite(technician, by: doctor, isPatient: false)

        let chart = try await registerAndOrder(doctor)
        try await technician.open("/home", until: "Lucía")
        try await technician.click("Lucía")
        try await technician.see("Dra. Elena Soto")
        try await technician.fill(["value-4548-4": "6.1"])
        try await technician.click("Save and send")
        try await technician.see("Final result")
        try await technician.browser.quit()

        let phone = try await device(url, width: 390, language: "es-MX,es")
        try await doctor.open(chart, until: "Lucía")
        try await doctor.tap("a[href='\(chart)/accounts']")
        try await doctor.tap("a[href='\(chart)/accounts/patient']")
        try await invite(phone, by: doctor, isPatient: true)
        try await doctor.open("/setup", until: "6 of 11")
        #expect(
            try await doctor.doneSteps() == "passkey name introduction staff sensitive patients")
        try await doctor.look("first-run-checklist-later")
        try await doctor.click("Check this node")
        try await doctor.see("are on one disk")
        try await doctor.look("first-run-checks")
        try await doctor.browser.quit()

        try await readResult(phone, language: "es", home: "Inicio", flag: "Alto")
        try await phone.tap("#languages button[value=ar]")
        try await phone.browser.wait("document.dir === 'rtl'")
        try await phone.tap("nav.pages a[href='/home']")
        try await readResult(phone, language: "ar", home: "الرئيسية", flag: "مرتفع")
        // Chromium advises offering RSA passkeys too, which the ledger does not verify.
        let complaints = try await phone.browser.complaints().filter { !$0.contains("RS256") }
        #expect(complaints == [])
        try await phone.browser.quit()
    }

    @Test func aLoneClinicsFirstMorningAddsUp() async throws {
        let folder = try TempFolder("first-morning")
        let server = try await RunningServer.startInTerminal(folder.path + "/data")
        defer { withExtendedLifetime((folder, server)) {} }
        let result = try await ChildProcess(
            CairnBinary.repository.appending(path: "Tests/Console/first_morning.py").path,
            [try await server.setupLink()]
        ).result(timeoutSeconds: 600)
        #expect(result.exit == 0, "\(result.stdout)\(result.stderr)")
    }

    @Test func fourEmptyNodesReachAPaidClaim() async throws {
        let folder = try TempFolder("founding")
        defer { withExtendedLifetime(folder) {} }
        let result = try await ChildProcess(
            CairnBinary.repository.appending(path: "Tests/Console/founding.py").path,
            [try CairnBinary.path(), folder.path, "\(try Network.freePort())"]
        ).result(timeoutSeconds: 600)
        #expect(result.exit == 0, "\(result.stdout)\(result.stderr)")
    }

    private func device(_ url: String, width: Int, language: String = "en") async throws
        -> ConsoleDesk
    {
        let browser = try await Browser.start(width: width, height: 844)
        try await browser.addAuthenticator()
        try await browser.devtools(
            "Emulation.setUserAgentOverride",
            [
                "userAgent": try await browser.text("navigator.userAgent"),
                "acceptLanguage": language,
            ]
        )
        return ConsoleDesk(browser: browser, url: url, width: width)
    }

    private func setUp(_ doctor: ConsoleDesk, _ link: String) async throws {
        try await doctor.browser.open(link)
        try await doctor.see("1 of 11")
        try await doctor.look("first-run-checklist")
        try await doctor.tap("#step-passkey a")
        try await doctor.tap("#make[data-ready]")
        try await doctor.tap("#state[data-registered] a")
        try await doctor.see("Finish setting up")
        try await doctor.look("first-run-empty-home")
        try await doctor.click("Open the checklist")
        try await doctor.click("Set the name")
        try await doctor.fill(["name": "Clínica del Valle"])
        try await doctor.submitAndSign()
        try await doctor.see("see it as “Clínica del Valle”")
        #expect(try await doctor.doneSteps() == "passkey name sensitive")
        try await doctor.click("Add your name")
        try await doctor.fill(["name": "Dra. Elena Soto"])
        try await doctor.tap("form.form button.first")
        try await doctor.see("4 of 11")
    }

    /// Starts at the invitation's form, and ends with the guest logged in.
    private func invite(_ guest: ConsoleDesk, by host: ConsoleDesk, isPatient: Bool) async throws {
        try await host.browser.wait("/(invite|patient)$/.test(location.pathname)")
        try await host.tap("form.form button.first")
        try await guest.browser.open(try await host.text(of: "#invitation"))
        try await guest.browser.wait("document.querySelector('#make[data-ready]')")
        if isPatient {
            try await guest.browser.run(
                "document.getElementById('birth-date').value = '\(Self.born)'")
            try await host.lookAtScreen("first-run-invitation")
            try await guest.look("first-run-invitation-es")
        }
        try await guest.tap("#make")
        try await host.fill(["code": try await guest.text(of: "#code")])
        try await host.submitAndSign()
        try await host.browser.wait("document.getElementById('active')")
        try await guest.browser.wait("document.getElementById('enter').checkVisibility()")
        try await guest.tap("#enter")
        try await guest.browser.wait("location.pathname === '/home'")
    }

    /// Returns the path of her chart.
    private func registerAndOrder(_ doctor: ConsoleDesk) async throws -> String {
        try await doctor.open("/patients", until: "no patients whom")
        try await doctor.click("Register a new patient")
        try await doctor.fill([
            "given": "Lucía", "family": "Herrera", "born": Self.born, "gender": "female",
        ])
        try await doctor.tap("form.form button.first")
        try await doctor.see("Order a test")
        try await doctor.look("first-run-empty-chart")
        let chart = try await doctor.browser.text("location.pathname")
        try await doctor.click("Order a test")
        try await doctor.fill(["test0.test": "HbA1c"])
        try await doctor.reviewAndSign()
        try await doctor.see("No result yet")
        return chart
    }

    private func readResult(_ phone: ConsoleDesk, language: String, home: String, flag: String)
        async throws
    {
        try await phone.browser.wait("document.querySelector('h1').innerText.includes('\(home)')")
        try await phone.lookAtScreen("first-run-home-\(language)")
        try await phone.tap("#attention a[href*='/test-results/']")
        #expect(try await phone.text(of: "#value").contains("6.1"))
        try await phone.see(flag)
        #expect(try await phone.text(of: "h1").contains("HbA1c"))
        #expect(try await phone.browser.text("document.documentElement.lang") == language)
        try await phone.lookAtScreen("first-run-result-\(language)")
    }
}

extension ConsoleDesk {
    /// Only the viewport: Chromium shifts a right-to-left page when it captures beyond that.
    fileprivate func lookAtScreen(_ name: String) async throws {
        try await browser.wait("document.readyState === 'complete'")
        try await browser.picture("\(name)-\(width)")
        #expect(try await browser.number("document.body.getBoundingClientRect().left") == 0)
        #expect(try await browser.number("document.documentElement.scrollWidth") <= Double(width))
    }

    fileprivate func tap(_ selector: String) async throws {
        let found = "document.querySelector(`\(selector):not(:disabled)`)"
        try await browser.wait("document.readyState === 'complete' && \(found)")
        try await browser.run("\(found).click()")
    }

    fileprivate func text(of selector: String) async throws -> String {
        let text = "document.querySelector(`\(selector)`).textContent"
        try await browser.wait(text)
        return try await browser.text(text)
    }

    fileprivate func submitAndSign() async throws {
        try await tap("form.form button.first")
        try await tap("#sign")
    }

    fileprivate func doneSteps() async throws -> String {
        try await browser.text(
            "[...document.querySelectorAll('li.passed')].map((one) => one.id.slice(5)).join(' ')")
    }
}
