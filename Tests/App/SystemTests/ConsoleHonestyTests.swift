import Foundation
import Testing

/// What the console says where a browser lacks something, or nobody looks.
@Suite("The console says what it knows, and no more", .serialized)
struct ConsoleHonestyTests {
    /// Presses verify, and gives what stands there in the end.
    private static func verdict(
        _ console: ConsoleBench, _ browser: Browser, without lack: String
    ) async throws -> String {
        try await console.show("Observation/\(console.weight)", browser)
        try await browser.run("\(lack); document.querySelector('[data-act=verify]').click()")
        let verdict = "document.querySelector('.verdict').textContent"
        try await browser.wait("!/^Checking/.test(\(verdict))")
        #expect(
            try await browser.number("document.querySelectorAll('#list .mark.bad').length") == 0)
        return try await browser.text(verdict)
    }

    @Test func aPageThatNobodyUsesIsCleared() async throws {
        let console = try await ConsoleBench.start("idle")
        let browser = try await console.browser(width: 1_280)
        try await browser.open(console.page)
        try await browser.showTimeline()
        try await browser.run("const later = Date.now() + 31 * 60_000; Date.now = () => later")
        try await browser.wait("document.querySelector('#state')")
        #expect(try await !browser.text("document.body.innerText").contains("Okafor"))
        try await browser.quit()
    }

    /// Older ones have no Ed25519, and none has WebCrypto on pages by plain http.
    @Test func whatABrowserCannotCheckIsNoFault() async throws {
        let console = try await ConsoleBench.start("lacking")
        let browser = try await console.browser(width: 1_280)
        let old = """
            const real = crypto.subtle.importKey.bind(crypto.subtle);
            crypto.subtle.importKey = (form, key, algorithm, ...rest) =>
              algorithm.name === 'Ed25519'
                ? Promise.reject(new DOMException('Unrecognized name', 'NotSupportedError'))
                : real(form, key, algorithm, ...rest)
            """
        let partly = try await Self.verdict(console, browser, without: old)
        #expect(partly.hasPrefix("Partly verified. This browser could not check: "), "\(partly)")
        let plain = "Object.defineProperty(crypto, 'subtle', { value: undefined })"
        let never = try await Self.verdict(console, browser, without: plain)
        #expect(never == "Not checked. Verification requires a page loaded over HTTPS.")
        // Who wants to log in there reads why they cannot.
        try await browser.forget()
        try await browser.open(console.url)
        try await browser.wait("document.querySelector('#passkey')")
        try await browser.run("\(plain); document.querySelector('#passkey').click()")
        try await browser.wait("/over HTTPS/.test(document.querySelector('#state').textContent)")
        try await browser.quit()
    }

    /// A day that nobody wrote down is none, and a colour is no word.
    @Test func recordsAreListedAsTheyWereWritten() async throws {
        let console = try await ConsoleBench.start("written")
        for (type, fields) in [
            ("Condition", #""code":{"text":"Measles"},"onsetDateTime":"1987""#),
            (
                "Observation",
                #""status":"final","code":{"text":"Potassium"},"effectiveDateTime":"2024-03","#
                    + #""interpretation":[{"coding":[{"code":"HH"}]}],"#
                    + #""valueQuantity":{"value":7.1,"unit":"mmol/L"}"#
            ),
        ] {
            let subject = #""subject":{"reference":"Patient/\#(console.patient)"}"#
            let stored = try await console.bench.client.send(
                "POST", "/fhir/\(type)",
                Data(#"{"resourceType":"\#(type)",\#(subject),\#(fields)}"#.utf8))
            #expect(stored.status == 201, "\(stored)")
        }
        let browser = try await console.browser(width: 1_280)
        try await browser.open(console.page)
        try await browser.showTimeline()
        let lines = try await browser.text(
            """
            [...document.querySelectorAll('#list a')]
              .map((a) => [...a.children].slice(0, 3).map((one) => one.textContent))
              .map((cells) => cells.filter(Boolean).join(' ')).join('|')
            """
        ).components(separatedBy: "|")
        #expect(lines.contains("1987 Measles"), "\(lines)")
        #expect(lines.contains("Mar 2024 Potassium 7.1 mmol/L, critical"), "\(lines)")
        // What is planned moves nothing: the last days end today.
        let isNow = try await browser.run(
            """
            const { Timeline } = await import('/assets/timeline.js');
            const ahead = Date.now() + 400 * 86400000;
            const timeline = new Timeline(document.createElement('div'), {
              birthMs: null, lanes: ['plans'], types: ['Appointment'],
              series: [{ lane: 0, label: 'Visit', unit: '' }],
              items: [[0, 0, '1', 1, ahead, 0, null, null, '', 0]],
            }, {});
            timeline.days(90);
            return String(timeline.span[0] < Date.now() && Date.now() < timeline.span[1]);
            """)
        #expect(isNow as? String == "true")
        try await console.checkChart(in: browser)
        try await browser.quit()
    }

    /// Browsers have six connections to a node for all tabs: with as many streams nothing loads.
    @Test func aTabThatNobodySeesHoldsNoConnection() async throws {
        let console = try await ConsoleBench.start("unseen")
        let browser = try await console.browser(width: 1_280)
        try await browser.open(console.page)
        try await browser.wait(
            "/^[0-9]/.test(document.querySelector('[data-live=height]').innerText)")
        try await browser.run(
            """
            const close = EventSource.prototype.close;
            window.ended = 0;
            EventSource.prototype.close = function () { window.ended += 1; close.call(this); };
            window.see = (isSeen) => {
              Object.defineProperty(document, 'hidden', { value: !isSeen, configurable: true });
              document.dispatchEvent(new Event('visibilitychange'));
            };
            see(false);
            """)
        #expect(try await browser.number("window.ended") == 1)
        // A session that ended meanwhile takes the record off the screen.
        try await browser.run(
            """
            const guard = document.querySelector('meta[name=guard]').content;
            const headers = { 'x-cairn-guard': guard };
            await fetch('/console/session', { method: 'DELETE', headers });
            const said = 'you were logged out after being inactive for 30 minutes';
            window.fetch = async () => new Response(said, { status: 401 });
            see(true);
            """)
        try await browser.wait("document.querySelector('#state')")
        #expect(try await !browser.text("document.body.innerText").contains("Okafor"))
        try await browser.quit()
    }

    /// An emergency is no moment to look for a page.
    @Test func whoHasNoKeyIsLedToTheirKeys() async throws {
        let console = try await ConsoleBench.start("keyless")
        let browser = try await console.browser(width: 1_280)
        try await browser.open("\(console.url)/patients?q=nobody")
        try await browser.wait("document.querySelector('#emergency[open] form[data-ready]')")
        try await browser.run(
            """
            document.querySelector('#emergency [name=name]').value = 'Okafor';
            document.querySelector('#emergency button').click()
            """)
        let link = "document.querySelector('#emergency [role=status] a')"
        try await browser.wait("\(link)?.pathname === '/keys'")
        try await browser.run("\(link).click()")
        try await browser.wait("document.querySelector('#make[data-ready]')")
        try await browser.quit()
    }
}
