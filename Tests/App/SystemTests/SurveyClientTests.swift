import Foundation
import Testing

@Suite("A patient answers surveys by command and in a browser") struct SurveyClientTests {
    private let bench: Bench
    private var wallet: String { bench.folder.path + "/ada.wallet" }

    init() async throws { bench = try await Bench.start("surveys") }

    @discardableResult
    private func run(_ arguments: String...) async throws -> String {
        let result = try await bench.server.run(arguments)
        try #require(result.exit == 0, "\(result)")
        return result.stdout.trimmingCharacters(in: .whitespacesAndNewlines)
    }

    @Test(.soak) func bothResumeARequestAndAnswerWithoutCredentials() async throws {
        let made = try await run("wallet", "new", "--out", wallet, "--json")
        let person = try #require(try JSONText(Data(made.utf8))["person"]?.text)
        try await run("person", "enrol", "--wallet-public", wallet, "--role", "patient")
        let id = "1"
        #expect(try await run("survey", "create", "Stay").hasPrefix("Survey 1: Stay"))
        let file = bench.folder.path + "/stay.token"
        // She has no record yet, so the request stays in its file.
        let early = try await bench.server.run([
            "survey", "token", id, "--out", file, "--wallet", wallet,
        ])
        #expect(early.stderr.contains("does not qualify"), "\(early)")
        try FileManager.default.copyItem(atPath: file, toPath: file + ".lost")
        let patient =
            #"{"resourceType":"Patient","id":"ada","identifier":"#
            + #"[{"system":"urn:cairn:person","value":"\#(person)"}]}"#
        _ = try await bench.client.send("PUT", "/fhir/Patient/ada", Data(patient.utf8))
        for (path, words) in [(file, "received"), (file + ".lost", "already used")] {
            try await run("survey", "token", id, "--out", path, "--wallet", wallet)
            try await bench.unchanged {
                let output = try await run("survey", "answer", path, "4", "--wallet", "missing")
                #expect(output.hasPrefix(words))
            }
        }
        #expect(try await run("survey", "list").contains("0 answers published"))

        try await run("survey", "create", "Anaesthesia", "--effect", "Nausea")
        let browser = try await Browser.start(width: 390)
        try await browser.open(run("link", "--wallet", wallet))
        try await browser.wait("document.querySelector('.me')")
        try await answer(in: browser)
        try await checkVector(in: browser)
        try await browser.quit()
        var bodies: [Data] = []
        for number in 3...5 {
            try await run("survey", "create", "Ward \(number)")
            try await run(
                "survey", "token", "\(number)", "--out", file + "\(number)", "--wallet", wallet)
            let token = try String(contentsOfFile: file + "\(number)", encoding: .utf8)
            bodies.append(Data((#"{"choices":["1"],"# + token.dropFirst()).utf8))
        }
        #expect(try await run("survey", "close", id).contains("(closed)"))
        let log = try await bench.server.stop()
        let lines = (log.stdout + log.stderr).split(separator: "\n").filter {
            $0.contains("surveys/answers")
        }
        #expect(lines.count == 3)
        #expect(!lines.contains { $0.contains("person") || $0.contains("127.0.0.1") })
        try await repeatAcrossKills(bodies)
    }

    /// Sends each answer 16 times at once, and kills the node at the first response.
    private func repeatAcrossKills(_ bodies: [Data]) async throws {
        /// Whether the answer was a repetition; `nil` without a response.
        @Sendable func send(_ body: Data, to url: String) async -> Bool? {
            let answer = try? await HTTPClient(url: url, token: nil)
                .send("POST", "/api/v1/surveys/answers", body, type: "application/json")
            return answer?.object["repeated"] as? Bool
        }
        var server = try await RunningServer.start(bench.folder.path + "/data")
        for body in bodies {
            let url = server.url
            var repeated: [Bool] = []
            try await withThrowingTaskGroup(of: Bool?.self) { group in
                for _ in 0..<16 { group.addTask { await send(body, to: url) } }
                for try await case let outcome? in group {
                    if repeated.isEmpty { try await server.kill() }
                    repeated.append(outcome)
                }
            }
            try #require(!repeated.isEmpty)
            #expect(repeated.count { !$0 } <= 1)
            server = try await RunningServer.start(bench.folder.path + "/data")
            #expect(await send(body, to: server.url) == true)
        }
        _ = try await server.stop()
    }

    private func answer(in browser: Browser) async throws {
        /// Submits the first survey's form, while `change` alters each response's `text`.
        func submit(_ change: String = "", expecting words: String) async throws {
            try await browser.run(
                """
                window.real ??= fetch;
                window.modes = [];
                window.fetch = async (path, options) => {
                  if (!path.includes("surveys")) return real(path, options);
                  modes.push(options.credentials);
                  const response = await real(path, options);
                  let text = await response.text();
                  \(change);
                  return new Response(text, response);
                };
                document.querySelector("main form button").click();
                """)
            try await browser.wait(
                "document.querySelector('main form').innerText.includes('\(words)')")
        }
        let otherKey = #"text = text.replaceAll('"modulus":"', '"modulus":"ff')"#
        try await browser.open(bench.server.url + "/surveys")
        try await submit(otherKey, expecting: "could not be confirmed")
        try await browser.reload()
        try await submit(
            #"text = text.replace('"number":2', '"number":1')"#, expecting: "could not be confirmed"
        )
        try await submit(
            "if (path.endsWith('tokens')) throw new Error()", expecting: "not responding")
        try await browser.reload()
        try await submit(expecting: "Your private link")
        try await browser.open(browser.text("document.querySelector('main form a').href"))
        try await browser.run("document.querySelector('[name=choice]').click()")
        try await submit(otherKey, expecting: "could not be confirmed")
        try await submit(expecting: "was received")
        #expect(try await browser.text("modes.join()") == "omit,omit")
    }

    private func checkVector(in browser: Browser) async throws {
        let file = CairnBinary.repository.appending(path: "Tests/Vectors/rfc9474/vector.json")
        let holds = try await browser.run(
            """
            const v = \(try String(contentsOf: file, encoding: .utf8));
            const { blind, finalize } = await import("/assets/blindrsa.js");
            return [
              (await blind(v.msg, v.n, v.salt, v.inv)).blinded === v.blinded_msg,
              await finalize(v.blind_sig, v.msg, v.inv, v.n) === v.sig,
              await finalize(v.sig, v.msg, v.inv, v.n).catch(() => "refused"),
            ].join();
            """)
        #expect(holds as? String == "true,true,refused")
    }
}
