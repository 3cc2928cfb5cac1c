import Foundation
import Testing

/// A service where staff have their accounts, and which lets everybody in who comes. Its code is
/// the ID token itself. Parameters in its URL change it: `override` has claims to replace, as JSON,
/// and `google` makes it reject `prompt=login`.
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
                prompt = "select_account" if "google" in asked else "login"
                if (asked.get("prompt"), asked.get("max_age")) == (prompt, "0"):
                    claims["auth_time"] = now
                if asked["scope"] == "openid profile":
                    claims["oid"] = "object-1"
                claims.update(json.loads(asked.get("override", "{}")))
                part = base64.urlsafe_b64encode(json.dumps(claims).encode()).decode().rstrip("=")
                answer = urlencode({"code": "e30." + part + ".AA", "state": asked["state"]})
                if "google" in asked and asked.get("prompt") == "login":
                    answer = urlencode({"error": "invalid_request", "state": asked["state"]})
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
            document.querySelector('#emergency [name=name]').value = 'ngozi';
            document.querySelector('#emergency button').click()
            """)
        try await browser.wait("location.pathname === '/patients/\(console.patient)'")
        try await browser.wait("document.querySelector('.summary')")
        #expect(service.process.isRunning)
        try await browser.quit()
    }
}

/// A node, its identity provider, and curl as the browser between them.
private struct SignInBench {
    let folder: TempFolder
    let node: RunningServer
    let service: WorkAccounts
    let person: String

    init() async throws {
        folder = try TempFolder("sign-in")
        node = try await RunningServer.start(folder.path + "/node")
        service = try await WorkAccounts.start()
        let oneself = try await node.client().get("/api/v1/people/me").object
        person = try #require(oneself["id"] as? String)
    }

    /// Writes accounts.json with `settings`, and has the provider replace `claims`.
    func configure(
        _ settings: [String: Any] = [:], claims: String = "{}", isGoogle: Bool = false
    ) throws {
        let encoded = claims.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? ""
        let usual: [String: Any] = [
            "issuer": "work", "client": "cairn", "token": "\(service.url)/token",
            "authorize": "\(service.url)/go?override=\(encoded)\(isGoogle ? "&google=1" : "")",
            "accounts": ["n1": person, "object-1": person],
        ]
        try JSONSerialization.data(withJSONObject: usual.merging(settings) { $1 })
            .write(to: URL(filePath: node.data + "/accounts.json"))
    }

    private func curl(_ arguments: [String]) async throws -> String {
        let jar = folder.path + "/cookies"
        let options = ["-sL", "--noproxy", "*", "-b", jar, "-c", jar]
        return try await ChildProcess("/usr/bin/curl", options + arguments)
            .result(timeoutSeconds: 60).stdout
    }

    /// Follows a sign-in, or a break-glass confirmation, and checks how it ends.
    func expect(
        _ status: Int, logging reason: String? = nil, breakGlass: Bool = false,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        try? FileManager.default.removeItem(atPath: folder.path + "/cookies")
        let before = node.stderr.count
        var url = node.url + "/console/account"
        if breakGlass {
            let bearer = "Authorization: Bearer \(try await node.client().token ?? "")"
            let left = try await curl([
                "-H", bearer, "-d", "identifier=1&name=a&reason=unconscious", url,
            ])
            url = try #require(try JSONText(Data(left.utf8))["location"]?.text, "\(left)")
        }
        let ended = try await curl(["-o", "/dev/null", "-w", "%{http_code}", url])
        #expect(ended == "\(status)", "\(node.stderr)", sourceLocation: sourceLocation)
        guard let reason else { return }
        try await Network.eventually("the log has: \(reason)", seconds: 10) {
            (node.stderr.dropFirst(before).contains(reason), node.stderr)
        }
    }
}

/// How identity providers differ.
extension EmergencyAccountTests {
    /// Entra ID has a `sub` for each client, and sends `oid` with the scope `profile`.
    @Test func accountsMatchByTheConfiguredClaim() async throws {
        let bench = try await SignInBench()
        let pairwise = #"{"sub":"pairwise-7","groups":["a"],"x":null}"#
        try bench.configure(claims: pairwise)
        try await bench.expect(403, logging: "no person for sub pairwise-7")
        try bench.configure(["claim": "oid"])
        try await bench.expect(503, logging: "no string claim oid")
        try bench.configure(["claim": "oid", "scopes": ["profile"]], claims: pairwise)
        try await bench.expect(200)
        try bench.configure(["claim": "email"], claims: #"{"email":"n1","email_verified":false}"#)
        try await bench.expect(503, logging: "email_verified is not true")
        try bench.configure(["claim": "email"], claims: #"{"email":"n1"}"#)
        try await bench.expect(503, logging: "email_verified is not true")
        #expect(try await bench.node.stop().exit == 0)
    }

    @Test func severalAudiencesNeedTheAuthorizedParty() async throws {
        let bench = try await SignInBench()
        try bench.configure(claims: #"{"aud":["api","cairn"],"azp":"cairn"}"#)
        try await bench.expect(200)
        for (claims, reason) in [
            (#"{"aud":["api","cairn"]}"#, "azp is not cairn"),
            (#"{"aud":["api","cairn"],"azp":"api"}"#, "azp is not cairn"),
            (#"{"aud":["api","other"],"azp":"cairn"}"#, "aud does not include cairn"),
        ] {
            try bench.configure(claims: claims)
            try await bench.expect(503, logging: reason)
        }
        #expect(try await bench.node.stop().exit == 0)
    }

    @Test func anotherPromptStillNeedsAFreshAuthentication() async throws {
        let bench = try await SignInBench()
        try bench.configure(isGoogle: true)
        try await bench.expect(403, logging: "no code (invalid_request)", breakGlass: true)
        let settings = ["prompt": "select_account"]
        for (claims, reason) in [
            (#"{"auth_time":1}"#, "no fresh authentication"),
            (#"{"auth_time":null}"#, "lacks auth_time"),
        ] {
            try bench.configure(settings, claims: claims, isGoogle: true)
            try await bench.expect(503, logging: reason, breakGlass: true)
        }
        try bench.configure(settings, isGoogle: true)
        try await bench.expect(200, breakGlass: true)
        #expect(try await bench.node.stop().exit == 0)
    }
}
