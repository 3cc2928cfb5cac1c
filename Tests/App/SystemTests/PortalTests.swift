import Foundation
import Testing

/// One passkey and one login at the hospital for records at the clinic, which only dials.
@Suite("The patient portal")
struct PortalTests {
    @Test func aPatientControlsTheClinicsRecordsFromTheHospital() async throws {
        let stage = try await PortalStage.start()
        let browser = try await Browser.start(width: 1_600)
        let desk = try await Browser.start(width: 1_280)
        try await stage.logIn(browser, at: stage.hospital, wallet: stage.wallet)
        try await stage.logIn(desk, at: stage.clinic)
        try await declineWhileUnconnected(stage, browser)
        let person = try await connect(stage, browser, desk)
        try await allowAndWithdraw(stage, browser)
        try await objectToAClass(stage, browser)
        try await block(stage, browser)
        try await tapThroughTheHome(stage, browser)
        try await disconnect(stage, browser)
        try await shareByStaff(stage, desk)
        try await approveByPolicy(stage, browser, desk)
        for one in [browser, desk] { try await one.quit() }
        try await connectOneTwin(stage)
        try await correctThePerson(stage, person)
        _ = try await stage.clinic.stop()
        try await stage.expect(
            stage.patient, "/patients/h/access-log", shows: "Accesses at Clinic are missing")
        for path in ["/home", "/patients/h/medicines", "/patients/h/test-results"] {
            try await stage.expect(stage.patient, path, shows: "Clinic did not answer")
        }
        try await stage.expect(stage.patient, PortalStage.everything, shows: "Metformin")
    }

    private func connectOneTwin(_ stage: PortalStage) async throws {
        let (wallet, guardian) = try await stage.enrolGuardian()
        let connect = ["portal", "connect", "Clinic", "--wallet", wallet]
        #expect(try await stage.hospital.run(connect).stderr.contains("--patient"))
        for staff in [stage.doctor, stage.clinicDoctor] {
            for names in ["Maria Uma", "Maria"] {
                try await PortalStage.name(twin: "Ida", names, by: staff)
                let refused = try await stage.hospital.run(connect + ["--patient", "Uma"])
                #expect(refused.stderr.contains("do not identify this child"), "\(refused)")
            }
            try await PortalStage.name(twin: "Ida", "Maria Ida", by: staff)
        }
        let connected = try await stage.hospital.run(connect + ["--patient", "Uma"])
        #expect(connected.exit == 0, "\(connected)")
        try await stage.expect(
            guardian, "/patients/Uma/download", shows: "Croup of Uma", lacks: "Croup of Ida")
        try await stage.expect(guardian, "/patients/Ida/download", lacks: "Croup")
        try await stage.expect(guardian, "/patients/Uma/sharing", shows: "Disconnect Clinic")
        try await stage.expect(guardian, "/home", shows: "Ida</h2>", "Uma</h2>")
        #expect(try await stage.clinicDoctor.send("DELETE", "/fhir/RelatedPerson/Uma").status < 300)
        try await stage.expect(guardian, "/patients/Uma/download", lacks: "Croup")
        #expect(try await stage.hospital.run(connect + ["--patient", "Ida"]).exit == 0)
        try await stage.expect(guardian, "/fhir/Condition", shows: "Croup of Ida")
        try await eraseAtHome(stage, guardian)
    }

    private func eraseAtHome(_ stage: PortalStage, _ guardian: HTTPClient) async throws {
        _ = try await stage.enrol("privacy-officer", at: stage.hospital)
        let folder = stage.network.folder.path
        let erased = try await stage.hospital.run([
            "erase", "--subject", "Ida", "--ground", "unlawful", "--out", folder + "/ida.cert",
            "--wallet", folder + "/privacy-officer.wallet",
        ])
        #expect(erased.exit == 0, "\(erased)")
        try await stage.expect(guardian, "/fhir/Condition", lacks: "Croup")
        try await PortalStage.put(
            stage.clinicDoctor, "Condition/later",
            #""subject":{"reference":"Patient/Ida"},"code":{"text":"Croup again"}"#)
        // A later record of another patient has arrived, so this one would have, too.
        try await stage.writeCondition("Tendinopathy")
        try await stage.expect(stage.patient, PortalStage.everything, shows: "Tendinopathy")
        #expect(try await !guardian.get("/fhir/Condition").text.contains("Croup"))
    }

    /// The connection gives nothing while the clinic's Patient is somebody else.
    private func correctThePerson(_ stage: PortalStage, _ person: String) async throws {
        let stranger = PortalStage.demographics(String(repeating: "5", count: 32))
        try await PortalStage.put(stage.clinicDoctor, "Patient/c", stranger)
        try await stage.expect(stage.patient, "/fhir/MedicationRequest", lacks: "Metformin")
        try await stage.expect(stage.patient, "/patients/h/download", lacks: "Depression")
        try await PortalStage.put(
            stage.clinicDoctor, "Patient/c", PortalStage.demographics(person))
        try await stage.expect(
            stage.patient, PortalStage.everything, shows: "Metformin", "Depression")
    }

    private func declineWhileUnconnected(_ stage: PortalStage, _ browser: Browser) async throws {
        let nurse = try await stage.enrol("nurse", at: stage.hospital)
        let path = try await stage.request(by: nurse)
        #expect(try await stage.request(by: nurse) == path)
        #expect(try await stage.patient.get("/inbox").text.contains(path))
        try await stage.expect(stage.clinicDoctor, "/inbox", shows: path)
        #expect(try await stage.doctor.get(path).status == 404)
        #expect(try await nurse.send("POST", path + "/decline").status == 403)
        try await browser.open(stage.url + path)
        try await browser.wait("document.body.innerText.includes('first connect Clinic')")
        try await browser.run("document.querySelector('form[data-form] button').click()")
        try await stage.expect(nurse, "/api/v1/inbox", shows: "access-declined")
        try await stage.expect(stage.clinicDoctor, path, shows: "Declined")
    }

    /// She enters the front desk's invitation at home. Returns her person at the clinic.
    private func connect(_ stage: PortalStage, _ browser: Browser, _ desk: Browser) async throws
        -> String
    {
        try await stage.open(browser, "/patients/h/sharing", click: "[data-connect] button")
        try await browser.wait("document.body.innerText.includes('does not know your account')")
        try await desk.open(PersonKeyTests.named(stage.clinic.url) + "/patients/c/accounts/patient")
        try await desk.run("document.querySelector('#main form button.first').click()")
        try await desk.wait("document.querySelector('#home-code')")
        try await desk.picture("portal-invitation", isWhole: true)
        let invitation = try await desk.text("document.querySelector('#home-code').textContent")
        try await browser.run(
            """
            const form = document.querySelector('[data-connect]');
            form.elements.invitation.value = '\(invitation.uppercased())';
            form.querySelector('button').click();
            """)
        try await browser.wait("document.querySelector('#wait:not([hidden])')")
        try await browser.picture("portal-code", isWhole: true)
        let code = try await browser.text("document.querySelector('#code').textContent")
        try await desk.run(
            """
            const field = document.querySelector('#main [name=code]');
            field.value = '\(code)';
            field.form.requestSubmit();
            """)
        try await desk.wait("document.querySelector('#sign:not([disabled])')")
        #expect(
            try await desk.text("document.body.innerText").contains("(born 1961-04-12) at Hospital")
        )
        try await desk.run("document.querySelector('#sign').click()")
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
        for path in ["h/connections", "transactions"] {
            let forged = try await stage.patient.send(
                "POST", "/api/v1/portal/\(path)?member=\(stage.clinicID)", Data([8, 1]))
            #expect(forged.status == 400, "\(forged)")
        }
        return try await browser.text(
            "JSON.parse(document.querySelector('[data-connection]').dataset.signer).person")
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
        try await stage.expect(stage.patient, "/patients/h/sharing", shows: "Dr. Solberg at")
        try await stage.pictures(browser, "/home", "home")
        try await stage.pictures(browser, "/patients/h/access-log", "access-log")
        try await stage.pictures(browser, "/patients/h/sharing", "sharing")
        try await stage.open(browser, "/patients/h/sharing", click: "[data-connection] [data-end]")
        try await browser.wait("!document.querySelector('[data-end]')")
        try await stage.expect(stage.doctor, PortalStage.everything, lacks: "Metformin")
        #expect(try await stage.patient.get(PortalStage.everything).text.contains("Metformin"))
    }

    /// Rules made at the clinic itself are listed and withdrawn at the hospital.
    private func objectToAClass(_ stage: PortalStage, _ browser: Browser) async throws {
        _ = try await stage.enrol("registration-clerk", at: stage.clinic)
        let witness = stage.network.folder.path + "/registration-clerk.wallet"
        let rule = ["c", "--for", "Hospital", "--sensitivity", "psy", "--witness", witness]
        #expect(try await stage.clinic.run(["consent", "give"] + rule).exit == 0)
        try await stage.expect(stage.doctor, PortalStage.everything, shows: "Depression")
        #expect(try await stage.clinic.run(["consent", "refuse"] + rule).exit == 0)
        try await stage.expect(stage.doctor, PortalStage.everything, lacks: "Depression")
        #expect(try await stage.patient.get(PortalStage.everything).text.contains("Depression"))
        for left in [1, 0] {
            try await stage.open(browser, "/patients/h/sharing", click: "[data-end]")
            try await browser.wait("document.querySelectorAll('[data-end]').length == \(left)")
        }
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
        try await browser.wait(
            "document.querySelector('[data-connect]') && !document.querySelector('[data-connection]')"
        )
        #expect(try await !stage.patient.get("/patients/h/download").text.contains("Metformin"))
        let connected = try await stage.hospital.run(
            ["portal", "connect", "Clinic", "--wallet", stage.wallet])
        #expect(connected.exit == 0, "\(connected)")
        try await stage.expect(stage.patient, PortalStage.everything, shows: "Metformin")
    }

    /// The requester and the approver each sign in the browser.
    private func approveByPolicy(_ stage: PortalStage, _ browser: Browser, _ desk: Browser)
        async throws
    {
        #expect(try await stage.clinic.run(["release", "policy", "role:administrator"]).exit == 0)
        let patient =
            #""name":[{"family":"Okafor","given":["Ngozi"]}],"birthDate":"1970-01-02","#
            + #""identifier":[{"system":"http://hl7.org/fhir/sid/us-ssn","value":"4711"}]"#
        for staff in [stage.doctor, stage.clinicDoctor] {
            try await PortalStage.put(staff, "Patient/n", patient)
        }
        let form = "/patients/n/access-request?member=\(stage.clinicID)"
        try await stage.expect(stage.doctor, form, shows: "requires the approval")
        let sent = try await stage.doctor.send(
            "POST", form, Data("reason=Surgery".utf8), type: "application/x-www-form-urlencoded")
        let path = try #require(sent.headers["location"], "\(sent)")
        try await stage.logIn(browser, at: stage.hospital)
        let signers = [
            (stage.hospital, stage.doctor, browser), (stage.clinic, stage.clinicDoctor, desk),
        ]
        for (server, signer, browser) in signers {
            try await stage.expect(signer, path, shows: "data-release", "Ngozi Okafor", "Surgery")
            try await stage.open(browser, path, at: server, click: "[data-release] button")
            try await browser.wait("document.querySelector('main[data-ready] dl')")
            try await stage.expect(signer, path, lacks: "data-release")
        }
        try await stage.expect(stage.doctor, path, shows: "Granted")
    }

    private func shareByStaff(_ stage: PortalStage, _ browser: Browser) async throws {
        let path = try await stage.request(by: stage.doctor)
        try await stage.expect(stage.clinicDoctor, "/home", shows: path)
        try await stage.open(browser, path, at: stage.clinic, click: "[data-share] button")
        try await stage.expect(stage.doctor, path, shows: "Granted")
        try await stage.expect(stage.doctor, PortalStage.everything, shows: "Metformin")
    }
}
