import Foundation
import Testing

/// One wallet and one login at the hospital for records at the clinic, which only dials.
@Suite("The patient portal")
struct PortalTests {
    @Test func aPatientControlsTheClinicsRecordsFromTheHospital() async throws {
        let stage = try await PortalStage.start()
        let browser = try await Browser.start(width: 1_600)
        try await stage.logIn(browser, stage.wallet)
        try await declineWhileUnconnected(stage, browser)
        try await connect(stage, browser)
        try await allowAndWithdraw(stage, browser)
        try await block(stage, browser)
        try await disconnect(stage, browser)
        try await shareByStaff(stage, browser)
        try await browser.quit()
    }

    private func declineWhileUnconnected(_ stage: PortalStage, _ browser: Browser) async throws {
        let nurse = try await stage.enrol("nurse", at: stage.hospital)
        let path = try await stage.request(by: nurse)
        #expect(try await stage.request(by: nurse) == path)
        #expect(try await stage.patient.get("/inbox").text.contains(path))
        try await stage.expect(stage.clinicDoctor, "/inbox", shows: path)
        #expect(try await stage.doctor.get(path).status == 404)
        #expect(try await nurse.send("POST", path + "/decline").status == 403)
        try await browser.open(stage.hospital.url + path)
        try await browser.wait("document.body.innerText.includes('first connect Clinic')")
        try await browser.run("document.querySelector('form[data-form] button').click()")
        try await stage.expect(nurse, "/api/v1/inbox", shows: "access-declined")
        try await stage.expect(stage.clinicDoctor, path, shows: "Declined")
    }

    /// The browser derives the key that the command showed, and so does the command again.
    private func connect(_ stage: PortalStage, _ browser: Browser) async throws {
        try await stage.open(browser, "/patients/h/sharing", click: "[data-connect] button")
        try await browser.wait("document.body.innerText.includes('does not know your wallet')")
        #expect(try await browser.text("document.body.innerText").contains(stage.key))
        try await stage.enrolAtClinic()
        try await stage.open(browser, "/patients/h/sharing", click: "[data-connect] button")
        try await browser.wait("document.querySelector('[data-connection]')")
        let again = try await stage.hospital.run(
            ["portal", "connect", "Clinic", "--wallet", stage.wallet])
        let id = try await browser.text(
            "document.querySelector('[data-connection]').dataset.connection")
        #expect(again.stdout == "connected \(id)\n", "\(again)")
        try await stage.expect(
            stage.patient, "/patients/h/download", shows: "Metformin", "Depression")
        #expect(try await !stage.doctor.get(PortalStage.everything).text.contains("Metformin"))
        #expect(try await stage.doctor.get("/patients/h/sharing").status == 404)
        // The hospital's word is no signature.
        for path in ["h/connections", "transactions"] {
            let forged = try await stage.patient.send(
                "POST", "/api/v1/portal/\(path)?member=\(stage.clinicID)", Data([8, 1]))
            #expect(forged.status == 400, "\(forged)")
        }
    }

    private func allowAndWithdraw(_ stage: PortalStage, _ browser: Browser) async throws {
        let path = try await stage.request(by: stage.doctor)
        try await stage.expect(stage.clinicDoctor, path, shows: "Sign and share")
        try await stage.pictures(browser, path, "request")
        try await stage.open(browser, path, click: "[data-rule] button")
        try await stage.expect(stage.doctor, "/api/v1/inbox", shows: "access-granted")
        try await stage.expect(stage.doctor, PortalStage.everything, shows: "Metformin")
        #expect(try await !stage.doctor.get(PortalStage.everything).text.contains("Depression"))
        try await stage.expect(stage.patient, "/patients/h/access-log", shows: "from Clinic")
        let log = try await stage.patient.get("/patients/h/access-log").text
        #expect(log.contains("&lt;i&gt;Lindqvist") && !log.contains("Patient at"), "\(log)")
        try await stage.pictures(browser, "/home", "home")
        try await stage.pictures(browser, "/patients/h/access-log", "access-log")
        try await stage.pictures(browser, "/patients/h/sharing", "sharing")
        try await stage.open(browser, "/patients/h/sharing", click: "[data-connection] [data-end]")
        try await browser.wait("!document.querySelector('[data-end]')")
        try await stage.expect(stage.doctor, PortalStage.everything, lacks: "Metformin")
        #expect(try await stage.patient.get(PortalStage.everything).text.contains("Metformin"))
    }

    /// An objection to the hospital keeps nothing from the patient there.
    private func block(_ stage: PortalStage, _ browser: Browser) async throws {
        try await stage.open(browser, "/patients/h/sharing", click: "[data-connection] summary")
        try await browser.run(
            """
            const form = document.querySelector('[data-connection] [data-rule]');
            form.elements.type.value = 'deny';
            form.querySelector('button').click();
            """)
        try await browser.wait("document.body.innerText.includes('at Hospital may not see')")
        try await stage.writeCondition("Gout")
        try await stage.expect(stage.patient, PortalStage.everything, shows: "Gout", "Metformin")
        try await stage.open(browser, "/patients/h/sharing", click: "[data-connection] [data-end]")
        try await browser.wait("!document.querySelector('[data-end]')")
    }

    private func disconnect(_ stage: PortalStage, _ browser: Browser) async throws {
        try await stage.open(browser, "/patients/h/sharing", click: "[data-disconnect]")
        try await browser.wait("document.querySelector('[data-connect]')")
        #expect(try await !stage.patient.get("/patients/h/download").text.contains("Metformin"))
        let connected = try await stage.hospital.run(
            ["portal", "connect", "Clinic", "--wallet", stage.wallet])
        #expect(connected.exit == 0, "\(connected)")
        try await stage.expect(stage.patient, PortalStage.everything, shows: "Metformin")
        try await browser.run("document.querySelector('[data-do=leave]').click()")
        try await browser.wait("document.querySelector('input#wallet')")
        let keys = "(await (await import('/assets/browserkey.js')).kept()).length"
        try await Network.eventually("the wallet is forgotten") {
            (try await browser.number(keys) == 0, "")
        }
    }

    private func shareByStaff(_ stage: PortalStage, _ browser: Browser) async throws {
        let path = try await stage.request(by: stage.doctor)
        try await stage.expect(stage.clinicDoctor, "/home", shows: path)
        try await stage.logIn(browser, stage.clinic.wallet, at: stage.clinic)
        try await stage.open(browser, path, at: stage.clinic, click: "[data-share] button")
        try await stage.expect(stage.doctor, path, shows: "Granted")
        try await stage.expect(stage.doctor, PortalStage.everything, shows: "Metformin")
    }
}
