import Foundation
import Testing

extension ConsoleBench {
    /// Potassium ">10" and a pressure of 60/30, sent without flags, are on the first screen.
    func checkChart(in browser: Browser) async throws {
        let message = [
            #"MSH|^~\&|LAB|LAB|CAIRN|CAIRN|20250301080000+0000||ORU^R01|1|P|2.5.1"#,
            "PID|1||77^^^LAB^MR||Brandt^Ilse||19600102|F",
            "OBR|1||F1|X^Admission|||20250301080000+0000",
            "OBX|1|SN|2823-3^Potassium^LN||>^10|mmol/L|||||F",
            "OBX|2|NM|8480-6^Systolic^LN||60|mm[Hg]|||||F",
            "OBX|3|NM|8462-4^Diastolic^LN||30|mm[Hg]|||||F",
        ]
        let file = bench.server.data + ".hl7"
        try Data(message.joined(separator: "\r").utf8).write(to: URL(filePath: file))
        let loaded = try await bench.server.run(["load", file])
        try #require(loaded.exit == 0, "\(loaded)")
        let desk = ConsoleDesk(browser: browser, url: url, width: 1_280)
        try await desk.open("/patients?q=Brandt", until: "Ilse Brandt")
        try await desk.click("Ilse Brandt")
        try await checkFirstScreen(of: "Ilse Brandt", browser)

        // The same by FHIR and by the form, with more records than are drawn at first.
        let subject = ["reference": "Patient/\(patient)"]
        let potassium: [String: Any] = [
            "status": "final", "subject": subject, "effectiveDateTime": "2025-03-01",
            "code": [
                "text": "Potassium", "coding": [["system": "http://loinc.org", "code": "2823-3"]],
            ],
            "valueQuantity": ["value": 10, "comparator": ">", "unit": "mmol/L"],
        ]
        let resources = [potassium] + (0..<200).map { _ in Samples.weight(subject, "2010", 60) }
        let entries = resources.map { fields -> [String: Any] in
            [
                "request": ["method": "POST", "url": "Observation"],
                "resource": fields.merging(["resourceType": "Observation"]) { $1 },
            ]
        }
        let bundle: [String: Any] = [
            "resourceType": "Bundle", "type": "transaction", "entry": entries,
        ]
        _ = try await bench.client.send(
            "POST", "/fhir", JSONSerialization.data(withJSONObject: bundle))
        try await browser.open(page)
        try await browser.showTimeline()
        try await desk.see("only the newest")
        try await browser.run("document.querySelector('.older').click()")
        try await desk.see("219 records")
        #expect(try await browser.number("document.querySelectorAll('#actions > a').length") == 3)
        try await browser.run("document.querySelector('.menu summary').click()")
        try await desk.click("ital signs")
        try await desk.fill(["systolic": "60", "diastolic": "30"])
        try await desk.see("Penicillin (high risk)")
        try await desk.click("Save")
        try await checkFirstScreen(of: "Ngozi Okafor", browser)
    }

    private func checkFirstScreen(of name: String, _ browser: Browser) async throws {
        try await browser.wait("performance.getEntriesByName('interactive').length")
        for width in [390, 1_280] {
            try await browser.become(width: width, height: 800, isDark: false)
            let shown = try await browser.text(
                """
                [...document.querySelectorAll('#critical h2, [data-level=critical]')]
                  .filter((one) => one.getBoundingClientRect().bottom + scrollY < innerHeight)
                  .map((one) => one.innerText).join()
                """)
            for words in [name, "Potassium >10 mmol/L · Critical high", "60/30 mmHg Critical low"] {
                #expect(shown.contains(words), "\(width): \(shown)")
            }
            try await ConsoleDesk(browser: browser, url: url, width: width).look("chart")
        }
    }
}
