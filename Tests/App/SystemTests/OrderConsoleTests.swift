import Foundation
import Testing

/// A doctor at the clinic and a technician at the hospital, each in a session of one browser.
@Suite("Orders in the console") struct OrderConsoleTests {
    /// Enrols somebody with a name, and returns their wallet.
    @discardableResult
    func enrol(_ role: String, _ name: String, at server: RunningServer) async throws -> String {
        let wallet = "\(server.data)-\(role).wallet"
        let made = try await server.run(["wallet", "new", "--out", wallet, "--json"])
        let person = try #require(try JSONText(Data(made.stdout.utf8))["person"]?.text, "\(made)")
        let enrolled = try await server.run(
            ["person", "enrol", "--wallet-public", wallet, "--role", role])
        try #require(enrolled.exit == 0, "\(enrolled)")
        let practitioner =
            #"{"resourceType":"Practitioner","name":[{"text":"\#(name)"}],"#
            + #""identifier":[{"system":"urn:cairn:person","value":"\#(person)"}]}"#
        _ = try await server.client().send("POST", "/fhir/Practitioner", Data(practitioner.utf8))
        return wallet
    }

    private func logIn(
        _ role: String, _ name: String, at server: RunningServer, _ browser: Browser
    ) async throws {
        let wallet = try await enrol(role, name, at: server)
        let link = try await server.run(["link", "--wallet", wallet]).stdout
        try await browser.open(link.trimmingCharacters(in: .whitespacesAndNewlines))
        try await browser.wait("location.pathname === '/home'")
    }

    @Test(.soak) func aResultComesBackAndIsAcknowledged() async throws {
        let network = try await Network.pair()
        let clinic = try network.second()
        let browser = try await Browser.start(width: 1_600)
        try await logIn("practitioner", "Dr. Miriam Lindqvist", at: clinic, browser)
        try await logIn("laboratory-technician", "Agata Wilk", at: network.hospital, browser)
        for (width, name) in [(1_600, "Tobias Wrenfield"), (360, "Ngozi Okafor")] {
            let patient =
                #"{"resourceType":"Patient","id":"\#(width)","name":[{"text":"\#(name)"}],"#
                + #""gender":"male","birthDate":"1961-03-14"}"#
            _ = try await clinic.client().send("PUT", "/fhir/Patient/\(width)", Data(patient.utf8))
            try await browser.become(width: width, isDark: false)
            let doctor = ConsoleDesk(browser: browser, url: clinic.url, width: width)
            let technician = ConsoleDesk(browser: browser, url: network.hospital.url, width: width)
            try await order(name, by: doctor)
            try await report(name, by: technician)
            try await acknowledge(name, by: doctor)
            try await technician.open("/worklist", until: "Reported")
            try await technician.click(name)
            try await technician.see("Final result")
            let path = try await browser.text("location.pathname")
            try await technician.open(path, until: "Acknowledged by Dr. Miriam Lindqvist, Clinic")
            try await technician.look("orders-acknowledged")
        }
        let doctor = ConsoleDesk(browser: browser, url: clinic.url, width: 360)
        try await impossibleVitalSignsAreRefused(doctor, at: clinic)
        try await aHeadCTGoesOnlyToItsPerformers(doctor, at: clinic)
        // Refused forms are the only complaints.
        #expect(try await browser.complaints().filter { !$0.contains("422") } == [])
        try await browser.quit()
    }

    private func order(_ patient: String, by doctor: ConsoleDesk) async throws {
        try await doctor.open("/patients/\(doctor.width)", until: patient)
        try await doctor.click("Order a test")
        try await doctor.browser.wait("document.activeElement.name === 'test0.test'")
        try await doctor.fill([
            "test0.test": "Basic metabolic panel", "test0.priority": "urgent",
            "test0.indication": "Weakness <u>since Monday</u>",
        ])
        try await doctor.look("orders-form")
        try await doctor.reviewAndSign()
        try await doctor.see("No result yet")
    }

    private func report(_ patient: String, by technician: ConsoleDesk) async throws {
        try await technician.open("/home", until: patient)
        try await technician.look("orders-worklist")
        try await technician.click(patient)
        try await technician.see("Weakness <u>since Monday</u>")
        #expect(try await technician.browser.text("document.body.innerText").contains(patient))
        try await technician.fill([
            "value-2951-2": "133", "value-2823-3": "high", "value-2160-0": "1.10",
            "conclusion": "Not <u>hemolyzed</u>",
        ])
        try await technician.click("Save and send")
        try await technician.see("Enter a number")
        try await technician.look("orders-entry")
        try await technician.fill(["value-2823-3": ">10", "value-2951-2": "1400"])
        try await technician.click("Save and send")
        try await technician.see("Sodium 1400 mmol/L is not possible")
        try await technician.fill(["value-2951-2": "133"])
        try await technician.click("Save and send")
        try await technician.see("Telephone the requester")
    }

    private func acknowledge(_ patient: String, by doctor: ConsoleDesk) async throws {
        try await doctor.open("/home", until: "Critical")
        try await doctor.look("orders-home")
        try await doctor.click(patient)
        try await doctor.see("Performer")
        let path = try await doctor.browser.text("location.pathname")
        for text in ["Not <u>hemolyzed</u>", "133 mmol/L", ">10 mmol/L", "1.10 mg/dL"] {
            try await doctor.open(path, until: text)
        }
        try await doctor.look("orders-result")
        try await doctor.click("Acknowledge")
        try await doctor.see("Acknowledged by Dr. Miriam Lindqvist")

        try await doctor.open("/new-order/\(doctor.width)", until: patient)
        try await doctor.fill(["test0.test": "BMP"])
        try await doctor.browser.run("consultation.querySelector('form').requestSubmit()")
        try await doctor.see("was done recently")
        try await doctor.see(">10 mmol/L")
        try await doctor.look("orders-repeat")
    }
}
