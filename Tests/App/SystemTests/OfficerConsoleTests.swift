import Foundation
import Testing

/// An administrator and a new privacy officer work in a browser, with passkeys.
@Suite("Officers in the console") struct OfficerConsoleTests {
    private struct Desk {
        let browser: Browser
        let url: String

        func open(_ path: String) async throws { try await browser.open(url + path) }

        func see(_ text: String) async throws {
            try await browser.wait("document.getElementById('main')?.innerText.includes('\(text)')")
        }

        /// Clicks the link, button or label that has a text.
        func click(_ text: String) async throws {
            let found =
                "[...document.querySelectorAll('#main :is(a, button, label)')]"
                + ".find((one) => one.innerText.includes('\(text)') && !one.disabled)"
            try await browser.wait("document.readyState === 'complete' && \(found)")
            try await browser.run("\(found).click()")
        }

        func fill(_ name: String, _ value: String) async throws {
            let field = "document.getElementById('field-\(name)')"
            try await browser.wait(field)
            try await browser.run("\(field).value = '\(value)'")
        }

        func sign(_ sentence: String) async throws {
            try await see(sentence)
            try await click("Sign and save")
            try await browser.wait("!document.getElementById('sign')")
        }

        /// Pictures of the page on a wide screen and on a phone, where nothing may overflow.
        func look(_ name: String) async throws {
            for width in [1_600, 360] {
                try await browser.become(width: width, isDark: false)
                try await browser.picture("\(name)-\(width)", isWhole: true)
                #expect(
                    try await browser.number("document.documentElement.scrollWidth")
                        <= Double(width), "\(name)")
            }
        }

        func logIn(_ server: RunningServer) async throws {
            let link = try await server.run(["link"]).stdout
            try await browser.forget()
            try await open(
                "/#" + link.drop { $0 != "#" }.dropFirst().filter { !$0.isWhitespace })
            try await browser.wait("location.pathname !== '/'")
        }
    }

    @Test func anAdministratorEnrolsAnOfficerWhoReviewsAnAccess() async throws {
        let network = try await Network.pair()
        let hospital = network.hospital
        let browser = try await Browser.start(width: 1_600)
        let patient = #"{"resourceType":"Patient","id":"41","name":[{"text":"Ngozi Okafor"}]}"#
        let client = try await hospital.client()
        _ = try await client.send("PUT", "/fhir/Patient/41", Data(patient.utf8))
        let opened = try await hospital.run(["emergency", "Patient/41", "--reason", "unconscious"])
        try #require(opened.exit == 0, "\(opened)")
        _ = try await client.get("/fhir/Patient/41")
        let proposed = try await network.second().run([
            "network", "role", "midwife", "--like", "nurse",
        ])
        try #require(proposed.exit == 0, "\(proposed)")

        let desk = Desk(
            browser: browser, url: hospital.url.replacing("127.0.0.1", with: "localhost"))
        try await desk.logIn(hospital)
        try await PersonKeyTests.register("cairn person add-key", browser, hospital)
        try await desk.open("/home")
        try await desk.see("Clinic proposes to add the role midwife")
        try await desk.look("administrator-home")
        try await desk.click("Approve")
        try await desk.sign("Approve the proposal to add the role midwife")
        try await desk.see("carried out")
        try await desk.click("Add a role")
        try await desk.fill("name", "dietitian")
        try await desk.fill("like", "nurse")
        try await desk.click("Continue")
        try await desk.sign("Propose to add the role dietitian")
        try await desk.see("Withdraw")
        try await desk.look("votes")

        // A browser of her own, since a device with two passkeys would pick one at random.
        let officer = Desk(browser: try await Browser.start(width: 1_600), url: desk.url)
        try await officer.browser.addAuthenticator()
        try await enrol(officer, at: desk)
        try await browser.quit()
        try await review(at: officer, hospital)
    }

    private func review(at desk: Desk, _ hospital: RunningServer) async throws {
        try await desk.open("/")
        try await desk.click("Log in with a passkey")
        try await desk.see("Break-glass accesses to review")
        try await desk.look("officer-home")
        try await desk.click("Reason: unconscious")
        try await desk.see("Ngozi Okafor")
        try await desk.look("review")
        try await desk.fill("note", "Confirmed by <b>the ward</b>")
        try await desk.click("Justified")
        try await desk.click("Continue")
        try await desk.see("was justified.")
        try await desk.look("signature")
        try await desk.sign("was justified.")
        try await desk.see("Confirmed by <b>the ward</b>")
        let listed = try await hospital.run(["emergency", "list"])
        #expect(listed.stdout.contains("review: justified"), "\(listed)")
        try await desk.open("/access-report")
        try await desk.see("needs a closer look")
        try await desk.look("insider-report")
        try await desk.browser.quit()
    }

    private func enrol(_ officer: Desk, at desk: Desk) async throws {
        try await desk.open("/people/new")
        try await desk.fill("name", "Imke Roth")
        try await desk.fill("role", "auditor")
        try await desk.click("Continue")
        try await desk.sign("Enrol Imke Roth as auditor.")
        try await desk.click("Cancel")
        try await desk.click("no key")
        try await desk.fill("role", "privacy-officer")
        try await desk.click("Grant role")
        try await desk.sign("Grant Imke Roth the role privacy officer.")
        try await desk.click("Invite")
        try await desk.click("Create invitation")
        try await desk.see("scan this code")
        let link = try await desk.browser.text("document.getElementById('invitation').textContent")
        try await officer.browser.open(link)
        try await officer.click("Create a passkey")
        try await officer.see("Tell the staff this code")
        let code = try await officer.browser.text("document.getElementById('code').textContent")
        try await officer.look("invitation")
        try await desk.open("/people")
        try await desk.look("people")
        try await desk.open("/home")
        try await desk.click("Imke Roth")
        try await desk.fill("code", code)
        try await desk.look("activation")
        try await desk.click("Continue")
        try await desk.sign("Activate the passkey of Imke Roth.")
    }
}
