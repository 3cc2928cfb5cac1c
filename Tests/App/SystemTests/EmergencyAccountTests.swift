import Foundation
import Testing

/// A service where staff have their accounts, and which lets everybody in who comes. Its code is
/// the ID token itself.
private struct WorkAccounts {
    let url: String
    /// It ends with the last who holds it.
    let process: ChildProcess

    private static let script = """
        import base64, http.server, json, time
        from urllib.parse import parse_qsl, urlencode, urlsplit

        class Service(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                asked = dict(parse_qsl(urlsplit(self.path).query))
                now = int(time.time())
                claims = {"iss": "work", "sub": "n1", "aud": "cairn", "nonce": asked["nonce"],
                          "iat": now, "exp": now + 60}
                if (asked["prompt"], asked["max_age"]) == ("login", "0"):
                    claims["auth_time"] = now
                part = base64.urlsafe_b64encode(json.dumps(claims).encode()).decode().rstrip("=")
                answer = urlencode({"code": "e30." + part + ".AA", "state": asked["state"]})
                self.send_response(302)
                self.send_header("location", asked["redirect_uri"] + "?" + answer)
                self.end_headers()

            def do_POST(self):
                form = self.rfile.read(int(self.headers["content-length"])).decode()
                body = json.dumps({"id_token": dict(parse_qsl(form))["code"]}).encode()
                self.send_response(200)
                self.send_header("content-length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Service)
        print(server.server_port, flush=True)
        server.serve_forever()
        """

    static func start() async throws -> WorkAccounts {
        let process = try ChildProcess("/usr/bin/python3", ["-c", script])
        let end = Deadline(seconds: 60)
        while true {
            if process.stdout.hasSuffix("\n"),
                let port = Int(process.stdout.trimmingCharacters(in: .whitespacesAndNewlines))
            {
                // To a browser this is another site than the node's.
                return WorkAccounts(url: "http://localhost:\(port)", process: process)
            }
            guard process.isRunning, !end.isOver else {
                throw Network.Problem(description: "no service: \(process.stderr)")
            }
            try await Task.sleep(for: .milliseconds(20))
        }
    }
}

/// Staff who have no key in the browser that is at hand.
@Suite("Emergencies by a work account", .serialized)
struct EmergencyAccountTests {
    /// The form, the service that asks them, the records.
    @Test func signingInAnewOpensTheRecords() async throws {
        let console = try await ConsoleBench.start("account")
        let service = try await WorkAccounts.start()
        let oneself = try await console.bench.client.get("/api/v1/people/me").object
        let own = try #require(oneself["id"] as? String)
        let accounts = """
            {"issuer": "work", "authorize": "\(service.url)/authorize",
             "token": "\(service.url)/token", "client": "cairn", "accounts": {"n1": "\(own)"}}
            """
        try Data(accounts.utf8).write(
            to: URL(filePath: console.bench.server.data + "/accounts.json"))
        let browser = try await console.browser(width: 1_280)
        try await browser.open("\(console.url)/patients?q=nobody")
        try await browser.wait("document.querySelector('#emergency[open] form[data-ready]')")
        try await browser.run(
            """
            document.querySelector('#emergency [name=identifier]').value = '4711';
            document.querySelector('#emergency button').click()
            """)
        try await browser.wait("location.pathname === '/patients/\(console.patient)'")
        try await browser.wait("document.querySelector('.summary')")
        #expect(service.process.isRunning)
        try await browser.quit()
    }
}
