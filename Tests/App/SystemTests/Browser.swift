import AsyncHTTPClient
import Foundation
import LocalEtcd
import NIOCore
import NIOHTTP1
import TestSupport

/// Headless Chromium, driven over WebDriver (W3C) by Debian's chromium-driver. Both are killed when
/// nobody holds this any more.
final class Browser: Sendable {
    struct Problem: Error, CustomStringConvertible {
        let description: String
    }

    /// For an answer of the driver: a page that loads, a browser that starts on a busy machine.
    private static let answerTimeMax = TimeAmount.seconds(120)
    /// Enough for a picture of a long page.
    private static let answerBytesMax = 64 << 20
    /// The headless shell is the same engine without the browser around it, and takes half the CPU.
    private static let binary = "/usr/bin/" + (Soak.isOn ? "chromium" : "chromium-headless-shell")

    private let driver: ChildProcess
    private let url: String
    private let session: String

    /// Whether this machine has what it takes: `Scripts/install-packages.sh --tests` installs it.
    static let program = "/usr/bin/chromedriver"

    /// - Parameters:
    ///   - width: of the page, in CSS pixels.
    ///   - isDark: the theme that the person prefers.
    ///   - flags: more of Chromium's options.
    static func start(width: Int, height: Int = 900, isDark: Bool = false, flags: [String] = [])
        async throws -> Browser
    {
        for path in [program, binary] where !FileManager.default.isExecutableFile(atPath: path) {
            throw Problem(description: "\(path) is missing: Scripts/install-packages.sh --tests")
        }
        // With port 0 it takes one that is free for IPv6, and fails if IPv4 has that in use.
        let port = try LoopbackPorts.reserve()
        let driver = try ChildProcess(program, ["--port=\(port)"])
        let end = Deadline(seconds: 60)
        while !driver.stdout.contains("successfully on port") {
            guard driver.isRunning, !end.isOver else {
                throw Problem(description: "chromedriver did not start: \(driver.stderr)")
            }
            try await Task.sleep(for: .milliseconds(20))
        }
        let url = "http://127.0.0.1:\(port)"
        let options: [String: Any] = [
            "binary": binary,
            "args": [
                "--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage",
                "--hide-scrollbars", "--accept-lang=en-US,en", "--window-size=\(width),\(height)",
                // The address bar is a web page too, and a third of the cost of a start.
                "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup",
            ] + flags,
        ]
        let wanted: [String: Any] = [
            "capabilities": [
                "alwaysMatch": [
                    "goog:chromeOptions": options, "goog:loggingPrefs": ["browser": "ALL"],
                ]
            ]
        ]
        let made = try await ask("POST", "\(url)/session", wanted)
        guard let session = (made as? [String: Any])?["sessionId"] as? String else {
            throw Problem(description: "no browser session: \(made)")
        }
        let browser = Browser(driver: driver, url: url, session: session)
        try await browser.become(width: width, height: height, isDark: isDark)
        return browser
    }

    /// Another screen and theme, for the pages that are opened from now on.
    func become(width: Int, height: Int = 900, isDark: Bool) async throws {
        try await devtools(
            "Emulation.setDeviceMetricsOverride",
            ["width": width, "height": height, "deviceScaleFactor": 1, "mobile": false])
        try await devtools(
            "Emulation.setEmulatedMedia",
            ["features": [["name": "prefers-color-scheme", "value": isDark ? "dark" : "light"]]])
    }

    /// Leaves the page and forgets who was logged in there, for somebody else.
    func forget() async throws {
        _ = try await ask("DELETE", "/cookie", nil)
        try await open("about:blank")
        _ = try await complaints()
    }

    private init(driver: ChildProcess, url: String, session: String) {
        self.driver = driver
        self.url = url
        self.session = session
    }

    /// Foundation's own client does not read chromedriver's answers.
    private static func ask(
        _ method: String, _ url: String, _ body: [String: Any]? = nil
    ) async throws -> Any {
        var request = HTTPClientRequest(url: url)
        request.method = HTTPMethod(rawValue: method)
        request.headers = ["content-type": "application/json", "connection": "close"]
        request.body = try body.map { .bytes(try JSONSerialization.data(withJSONObject: $0)) }
        let response = try await AsyncHTTPClient.HTTPClient.shared.execute(
            request, timeout: answerTimeMax)
        let text = String(buffer: try await response.body.collect(upTo: answerBytesMax))
        let answer = try? JSONSerialization.jsonObject(with: Data(text.utf8))
        guard let value = (answer as? [String: Any])?["value"] else {
            throw Problem(description: "\(method) \(url): \(response.status) \(text)")
        }
        if let error = (value as? [String: Any])?["error"], !(error is NSNull) {
            throw Problem(description: "\(method) \(url): \(error) \(text.prefix(500))")
        }
        return value
    }

    private func ask(_ method: String, _ path: String, _ body: [String: Any]?) async throws -> Any {
        try await Browser.ask(method, "\(url)/session/\(session)\(path)", body)
    }

    /// Gives the browser a device that keeps passkeys, and whose user agrees to everything (W3C
    /// WebAuthn Level 2, section 11).
    func addAuthenticator() async throws {
        _ = try await ask(
            "POST", "/webauthn/authenticator",
            [
                "protocol": "ctap2", "transport": "internal", "hasResidentKey": true,
                "hasUserVerification": true, "isUserVerified": true,
            ])
    }

    /// The page's cookies, with their attributes.
    func cookies() async throws -> [[String: Any]] {
        try await ask("GET", "/cookie", nil) as? [[String: Any]] ?? []
    }

    /// Leaves the page and closes the browser.
    func quit() async throws {
        _ = try await ask("DELETE", "", nil)
        driver.kill()
    }

    func open(_ url: String) async throws { _ = try await ask("POST", "/url", ["url": url]) }

    /// Loads the page anew, and waits for it.
    func reload() async throws { _ = try await ask("POST", "/refresh", [:]) }

    /// Runs a function's body in the page; promises are waited for.
    @discardableResult
    func run(_ script: String) async throws -> Any {
        let body = """
            const done = arguments[arguments.length - 1];
            (async () => { \(script) })().then((value) => done({ value }),
                (error) => done({ error: String(error) }));
            """
        let result = try await ask("POST", "/execute/async", ["script": body, "args": [Any]()])
        let object = result as? [String: Any] ?? [:]
        if let error = object["error"] { throw Problem(description: "\(error) in: \(script)") }
        return object["value"] ?? NSNull()
    }

    func text(_ script: String) async throws -> String {
        try await run("return \(script)") as? String ?? ""
    }

    func number(_ script: String) async throws -> Double {
        (try await run("return \(script)") as? NSNumber)?.doubleValue ?? .nan
    }

    /// Waits until an expression is true. An error is no answer, and is told only at the end: the
    /// page may be on its way to the next one.
    func wait(_ condition: String, seconds: Double = 60) async throws {
        let end = Deadline(seconds: seconds)
        while true {
            var last = ""
            do {
                if try await holds(condition) { return }
            } catch let problem as Problem {
                last = problem.description
            }
            guard driver.isRunning, !end.isOver else {
                let page = (try? await text("document.body.innerText")) ?? ""
                throw Problem(
                    description: "never true: \(condition)\n\(last)\n\(page.prefix(2_000))")
            }
            try await Task.sleep(for: .milliseconds(30))
        }
    }

    /// Whether an expression is true at this moment. Not by `run`: a promise of a page that is left
    /// is never kept, and the driver would wait for it.
    private func holds(_ condition: String) async throws -> Bool {
        let script = "return Boolean(\(condition))"
        return try await ask("POST", "/execute/sync", ["script": script, "args": [Any]()]) as? Bool
            ?? false
    }

    /// Types keys as a keyboard does.
    func press(_ keys: String) async throws {
        let actions: [[String: Any]] = keys.flatMap { key in
            ["keyDown", "keyUp"].map { ["type": $0, "value": String(key)] }
        }
        _ = try await ask(
            "POST", "/actions",
            ["actions": [["type": "key", "id": "keyboard", "actions": actions]]])
    }

    @discardableResult
    func devtools(_ command: String, _ parameters: [String: Any] = [:]) async throws -> Any {
        try await ask("POST", "/goog/cdp/execute", ["cmd": command, "params": parameters])
    }

    /// What the page complained about since it was last asked: errors, refused loads, violations
    /// of the content policy.
    func complaints() async throws -> [String] {
        let lines = try await ask("POST", "/se/log", ["type": "browser"]) as? [[String: Any]] ?? []
        return lines.filter {
            $0["level"] as? String != "INFO" && $0["level"] as? String != "DEBUG"
        }
        .map { "\($0["level"] ?? ""): \($0["message"] ?? "")" }
        // Chromium would like RS256 passkeys to be accepted too.
        .filter { !$0.contains("pubKeyCredParams") }
    }

    /// Waits until the page is drawn. Pictures are kept under `.build/screenshots`.
    func picture(_ name: String, isWhole: Bool = false, isKept: Bool = Soak.isOn) async throws {
        guard isKept else {
            try await run("for (const _ of [1, 2]) await new Promise(requestAnimationFrame)")
            return
        }
        let folder = CairnBinary.repository.appending(path: ".build/screenshots")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        try await screenshot(isWhole: isWhole).write(to: folder.appending(path: "\(name).png"))
    }

    /// The page as a PNG file.
    func screenshot(isWhole: Bool = false) async throws -> Data {
        let answer = try await devtools(
            "Page.captureScreenshot", ["format": "png", "captureBeyondViewport": isWhole])
        guard let text = (answer as? [String: Any])?["data"] as? String,
            let data = Data(base64Encoded: text)
        else { throw Problem(description: "no picture") }
        return data
    }
}
