import Testing

extension PortalTests {
    /// Each task is at most two taps from the home page, on targets that fit a finger.
    func tapThroughTheHome(_ stage: PortalStage, _ browser: Browser) async throws {
        let common = #""subject":{"reference":"Patient/h"},"status":"#
        try await PortalStage.put(
            stage.doctor, "MedicationRequest/own",
            common + #""active","intent":"order","medicationCodeableConcept":{"text":"Ramipril"}"#)
        for year in [2020, 2021] {
            try await PortalStage.put(
                stage.doctor, "Observation/k\(year)",
                common + #""final","code":{"text":"Zinc"},"effectiveDateTime":"\#(year)","#
                    + #""valueQuantity":{"value":\#(year % 100),"unit":"umol/L"}"#)
        }
        try await browser.become(width: 390, height: 844, isDark: false)
        for (taps, goal) in [
            (["/test-results", "/k2021"], ".plot"), (["/messages"], "textarea"),
            (["/insurance"], "#claims"),
            (["/summary"], "#print"), (["/access-log"], ".lines"),
            (["/medicines", "/refill"], "textarea"),
        ] {
            try await browser.open(stage.url + "/home")
            for end in taps {
                try await tap("main a[href$=\"\(end)\"]", browser)
                try await browser.wait(
                    "location.pathname.endsWith('\(end)') && document.readyState == 'complete'")
                #expect(try await browser.number("document.documentElement.scrollWidth") <= 390)
            }
            try await browser.wait("document.querySelector('\(goal)')")
            try await browser.picture("phone-\(taps[0].dropFirst())")
        }
        try await tap("form.form button.first", browser)
        try await browser.wait("document.querySelector('#standing')")
        try await stage.expect(stage.doctor, "/patient-messages", shows: "Refill request")
    }

    private func tap(_ selector: String, _ browser: Browser) async throws {
        let target = "document.querySelector('\(selector)')"
        let box = target + ".getBoundingClientRect()"
        try await browser.run(target + ".scrollIntoView({ block: 'center' })")
        #expect(try await browser.number(box + ".height") >= 44, "\(selector)")
        try await browser.run("document.elementFromPoint(\(box).x + 20, \(box).y + 20).click()")
    }
}
