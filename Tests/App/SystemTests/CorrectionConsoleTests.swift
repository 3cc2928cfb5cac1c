import Foundation
import Testing

/// Corrections and erasure requests in a browser, and what another member learns of them.
@Suite("Corrections") struct CorrectionConsoleTests {
    private struct Console {
        let browser: Browser
        let server: RunningServer

        var url: String { server.url.replacing("127.0.0.1", with: "localhost") }

        func open(_ path: String) async throws { try await browser.open(url + path) }

        func see(_ text: String) async throws {
            try await browser.wait("document.body.innerText.includes('\(text)')")
        }

        /// Clicks the link, button or label that has a text.
        func click(_ text: String) async throws {
            let found =
                "[...document.querySelectorAll('#main :is(a, button, label)')]"
                + ".find((one) => one.innerText.includes('\(text)') && !one.disabled)"
            try await browser.wait("document.readyState === 'complete' && \(found)")
            try await browser.run("\(found).click()")
        }

        func fill(_ id: String, _ value: String) async throws {
            try await browser.wait("document.getElementById('\(id)')")
            try await browser.run("document.getElementById('\(id)').value = '\(value)'")
        }

        /// Keeps pictures of the page on a phone and a wide screen, where nothing may overflow.
        func look(_ name: String, at text: String) async throws {
            try await see(text)
            for width in [360, 1_600] {
                try await browser.become(width: width, isDark: false)
                try await browser.picture("\(name)-\(width)")
                let used = try await browser.number("document.documentElement.scrollWidth")
                #expect(used <= Double(width), "\(name)")
            }
        }

        func logIn(_ wallet: String) async throws {
            let link = try await server.run(["link", "--wallet", wallet]).stdout
            try await browser.forget()
            try await open("/" + link.drop { $0 != "#" }.filter { !$0.isWhitespace })
            try await browser.wait("location.pathname !== '/'")
        }
    }

    @discardableResult
    private static func run(_ arguments: [String], at server: RunningServer) async throws -> String
    {
        let result = try await server.run(arguments)
        try #require(result.exit == 0, "\(result)")
        return result.stdout.trimmingCharacters(in: .whitespacesAndNewlines)
    }

    /// Makes a wallet and enrols its person; returns a Patient's or Practitioner's identifier.
    private static func enrol(_ role: String, _ wallet: String, at server: RunningServer)
        async throws -> String
    {
        let made = try await run(["wallet", "new", "--out", wallet, "--json"], at: server)
        try await run(["person", "enrol", "--wallet-public", wallet, "--role", role], at: server)
        let person = try #require(JSONText(Data(made.utf8))["person"]?.text)
        return #""identifier":[{"system":"urn:cairn:person","value":"\#(person)"}]"#
    }

    private static func put(_ reference: String, _ members: String, at server: RunningServer)
        async throws
    {
        let parts = reference.split(separator: "/")
        let body = #"{"resourceType":"\#(parts[0])","id":"\#(parts[1])",\#(members)}"#
        let answer = try await server.client().send("PUT", "/fhir/\(reference)", Data(body.utf8))
        try #require(answer.status == 201, "\(answer)")
    }

    private static func result(of patient: String) -> String {
        #""status":"final","code":{"text":"Potassium"},"subject":{"reference":"\#(patient)"},"#
            + #""effectiveDateTime":"2026-03-03T14:02:11Z","valueQuantity":{"value":6.5,"#
            + #""unit":"mmol/L"},"referenceRange":[{"low":{"value":3.5},"high":{"value":5.1}}]"#
    }

    @Test func aPatientHasARecordCorrectedAndThenErased() async throws {
        let bench = try await Bench.start("corrections")
        let server = bench.server
        let console = Console(browser: try await Browser.start(width: 1_600), server: server)
        let patient = bench.folder.path + "/patient"
        let officer = bench.folder.path + "/officer"
        let identifier = try await Self.enrol("patient", patient, at: server)
        _ = try await Self.enrol("privacy-officer", officer, at: server)
        try await Self.put(
            "Patient/41", #""name":[{"text":"Ngozi Okafor"}],"# + identifier, at: server)
        try await Self.put("Observation/k", Self.result(of: "Patient/41"), at: server)

        try await console.logIn(patient)
        try await console.open("/patients/41#Observation/k")
        try await console.browser.reload()
        try await console.click("Request a correction")
        try await console.fill("field-text", "My letter says <b>4.5</b>")
        try await console.click("Send request")
        try await console.see("Waiting")

        try await console.logIn(server.wallet)
        try await console.open("/home")
        try await console.click("A patient requests a correction")
        try await console.look("correction-request", at: "My letter says <b>4.5</b>")
        try await console.click("Amend")
        try await console.fill("field-valueQuantity-value", "4.5")
        try await console.fill("field-reason", "Typing error <i>here</i>")
        try await console.look("correction-amend", at: "Save amendment")
        try await console.click("Save amendment")
        try await console.look("correction-panel", at: "Typing error <i>here</i>")
        let stored = "\(try await server.client().get("/fhir/Observation/k"))"
        #expect(stored.contains(#""value":4.5"#) && stored.contains("14:02:11Z"), "\(stored)")
        try await Self.put("Patient/42", #""name":[{"text":"Nneka Okafor"}]"#, at: server)
        try await console.click("Move to another patient")
        try await console.fill("other", "okafor")
        try await console.click("Search")
        try await console.look("correction-move", at: "Nneka Okafor")
        try await Self.codeADiagnosis(console)

        try await console.logIn(patient)
        try await console.open("/corrections")
        try await console.look("correction-outcome", at: "Typing error <i>here</i>")
        try await Self.erase(console, patient: patient, officer: officer)
        #expect(try await server.client().get("/fhir/Observation/k").status == 404)
        try await console.browser.quit()
    }

    /// Uses the type-ahead field by keyboard, also after the form has come back.
    private static func codeADiagnosis(_ console: Console) async throws {
        let browser = console.browser
        let down = "\u{e015}"
        let enter = "\u{e007}"
        func choose(_ text: String, seeing name: String) async throws {
            try await browser.wait("document.querySelector('#field-problem[role=combobox]')")
            try await console.fill("field-problem", "")
            try await browser.run("document.getElementById('field-problem').focus()")
            try await browser.devtools("Input.insertText", ["text": text])
            try await console.look("type-ahead", at: name)
            try await browser.press(down + enter)
            try await console.see("Coded as ICD-10-CM")
        }
        try await console.open("/care/patients/42/problem")
        try await choose("astma", seeing: "1 similar spelling")
        try await console.fill("field-code", "C50.9")
        try await browser.press(enter)
        try await console.look("wrong-code", at: "Breast cancer")
        try await console.fill("field-code", "")
        try await choose("diabetes", seeing: "Type 2 diabetes mellitus")
        try await browser.press(enter)
        try await browser.wait("location.pathname === '/patients/42'")
        let stored = try await console.server.client().get("/fhir/Condition?patient=42&code=E10")
        #expect("\(stored)".contains(#""total":1"#))
    }

    private static func erase(_ console: Console, patient: String, officer: String) async throws {
        let browser = console.browser
        let server = console.server
        let line = "cairn person add-key"
        let schedule = officer + ".schedule"
        try "* * change 0".write(toFile: schedule, atomically: false, encoding: .utf8)
        let set = try await server.run(["erasure", "retention", schedule, "--wallet", officer])
        try #require(set.exit == 0, "\(set)")
        try await PersonKeyTests.register(line, browser, server, with: patient)
        try await console.open("/patients/41/erasure")
        try await console.look("erasure-request", at: "all records of Ngozi Okafor")
        for text in ["I understand", "Continue", "Sign and save"] { try await console.click(text) }
        try await console.see("Waiting for a decision")

        try await console.logIn(officer)
        try await PersonKeyTests.register(line, browser, server, with: officer)
        try await console.open("/home")
        // The correction request is a record too.
        try await console.click("Erasure of 5 records")
        try await console.look("erasure-review", at: "Ngozi Okafor")
        for text in ["Approve", "Continue", "Sign and save"] { try await console.click(text) }
        try await Network.eventually("the records are erased") {
            let text = try? await browser.text("document.getElementById('standing')?.innerText")
            if text?.hasPrefix("Being erased") == true { try await browser.reload() }
            return (text?.hasPrefix("Erased") == true, text ?? "")
        }
        try await console.look("erasure-done", at: "Download the certificate")
    }

    /// Waits for a page that has a text, and returns it.
    @discardableResult
    private static func wait(for text: String, at path: String, _ client: HTTPClient) async throws
        -> String
    {
        var page = ""
        try await Network.eventually("\(path) has \(text)") {
            page = String(decoding: try await client.get(path).body, as: UTF8.self)
            return (page.contains(text), page)
        }
        return page
    }

    @Test(.soak) func readersAtAnotherMemberAreToldAndLoseAMovedRecord() async throws {
        let network = try await Network.pair()
        let hospital = network.hospital
        let clinic = try network.second()
        let there = try await clinic.client()
        let here = try await hospital.client()
        try await Self.put("Patient/ada", #""name":[{"text":"Ada Moss"}]"#, at: clinic)
        try await Self.put("Patient/ben", #""name":[{"text":"Ben Moss"}]"#, at: clinic)
        try await Self.put("Observation/k", Self.result(of: "Patient/ada"), at: clinic)
        try await Self.run(["share", "ada", "--with", "Hospital", "--include", "all"], at: clinic)
        try await Self.wait(for: "Potassium", at: "/fhir/Observation", here)
        // The clinic's own order, whose result the hospital files under the wrong patient.
        let member = try #require(await here.get("/.well-known/cairn").object["member"] as? String)
        try await Self.put(
            "Organization/lab",
            #""identifier":[{"system":"urn:cairn:member","value":"\#(member)"}]"#, at: clinic)
        try await Self.put(
            "ServiceRequest/o",
            #""status":"active","intent":"order","subject":{"reference":"Patient/ben"},"#
                + #""performer":[{"reference":"Organization/lab"}]"#, at: clinic)
        try await Self.wait(for: #""total":1"#, at: "/fhir/ServiceRequest", here)
        let order = try JSONText(await here.get("/fhir/ServiceRequest").body)["entry"]?.items[0][
            "resource"]
        let id = order?["id"]?.text ?? ""
        let subject = order?["subject"]?["reference"]?.text ?? ""
        try await Self.put("Patient/cy", #""name":[{"text":"Cy Moss"}]"#, at: hospital)
        try await Self.put(
            "Observation/r",
            Self.result(of: subject).replacing("Potassium", with: "Sodium")
                + #","basedOn":[{"reference":"ServiceRequest/\#(id)"}]"#, at: hospital)
        try await Self.wait(for: "Sodium", at: "/fhir/Observation", there)

        for (keeper, reader, record, right, title) in [
            (there, here, "Observation/k", "ben", "Potassium"),
            (here, there, "Observation/r", "cy", "Sodium"),
        ] {
            let body =
                #"{"action":"move","record":"\#(record)","version":1,"patient":"\#(right)","#
                + #""reason":"Swapped tubes"}"#
            let moved = try await keeper.send("POST", "/api/v1/corrections", Data(body.utf8))
            try #require(moved.status == 201, "\(moved)")
            try await Self.wait(
                for: #""total":0"#, at: "/fhir/Observation?code:text=\(title)", reader)
        }
        for client in [here, there] {
            try await Self.wait(for: #""corrected""#, at: "/api/v1/inbox", client)
            let page = try await Self.wait(for: "no longer see", at: "/corrections", client)
            #expect(page.contains("Belongs to another patient") && !page.contains("Swapped"))
        }
    }

    @Test(.soak) func aRequestReachesTheMemberThatKeepsTheRecord() async throws {
        let stage = try await PortalStage.start()
        try await stage.enrolAtClinic()
        try await Self.run(
            ["portal", "connect", "Clinic", "--wallet", stage.wallet], at: stage.hospital)
        let record = try await stage.clinicDoctor.get(
            "/api/v1/erasures/scope?record=MedicationRequest/m")
        let id = try #require(JSONText(record.body)["records"]?.items.first?["record"]?.text)
        let path = "/corrections/MedicationRequest/\(id)"
        let form = "application/x-www-form-urlencoded"
        try await Self.wait(for: "Clinic keeps this record", at: path + "/request", stage.patient)
        let asked = try await stage.patient.send(
            "POST", path + "/request", Data("text=Never+prescribed".utf8), type: form)
        try #require(asked.status == 204, "\(asked)")
        try await Self.wait(for: "With Clinic", at: "/corrections", stage.patient)

        let own = "/corrections/MedicationRequest/m/error"
        try await Self.wait(for: "Never prescribed", at: own, stage.clinicDoctor)
        let retracted = try await stage.clinicDoctor.send(
            "POST", own, Data("reason=Wrong+drug".utf8), type: form)
        try #require(retracted.status == 204, "\(retracted)")
        let page = try await Self.wait(for: "Wrong drug", at: "/corrections", stage.patient)
        #expect(!page.contains("Waiting"))

        try await stage.clinic.kill()
        let late = try await stage.patient.send(
            "POST", path + "/request", Data("text=Still+wrong".utf8), type: form)
        #expect("\(late.status) \(late.text)".contains("Contact Clinic directly"), "\(late)")
    }
}
