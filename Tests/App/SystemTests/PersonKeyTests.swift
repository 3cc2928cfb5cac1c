import Foundation
import LedgerCore
import Testing

/// Browser keys and passkeys, and key recovery through trustees.
@Suite("Keys of people", .serialized)
struct PersonKeyTests {
    /// Runs `cairn wallet` and gives what it says of a wallet.
    private static func wallet(
        _ arguments: [String], at server: RunningServer
    ) async throws -> JSONText {
        let result = try await server.run(["wallet"] + arguments + ["--json"])
        #expect(result.exit == 0, "\(result)")
        return try JSONText(Data(result.stdout.utf8))
    }

    /// Makes a wallet, and enrols its person with a role.
    private static func enrol(
        _ role: String, _ path: String, at server: RunningServer
    ) async throws -> String {
        let made = try await wallet(["new", "--out", path], at: server)
        let enrolled = try await server.run(
            ["person", "enrol", "--wallet-public", path, "--role", role])
        #expect(enrolled.exit == 0, "\(enrolled)")
        return try #require(made["person"]?.text)
    }

    /// Passkeys are made for names, not for addresses.
    static func named(_ url: String) -> String {
        url.replacingOccurrences(of: "127.0.0.1", with: "localhost")
            .trimmingCharacters(in: .whitespacesAndNewlines)
    }

    /// Makes a passkey under “Your keys”, and runs what that tells.
    ///
    /// - Parameter wallet: another key of theirs, so that the passkey is good as soon as an
    ///   administrator agrees; `nil`: they are the administrator.
    static func register(
        _ line: String, _ browser: Browser, _ server: RunningServer, with wallet: String? = nil
    ) async throws {
        // A new device, since the browser would not know which of two people's passkeys to use.
        try await browser.devtools("WebAuthn.disable")
        try await browser.addAuthenticator()
        try await browser.open(named(server.url) + "/keys")
        try await browser.wait("document.querySelector('#make[data-ready]')")
        try await browser.run("document.querySelector('#make').click()")
        try await browser.wait("document.querySelector('#state :is(code, a)')")
        // The first administrator's first passkey needs no command.
        guard try await browser.number("document.querySelectorAll('#state code').length") > 0
        else { return }
        let shown = try await browser.text("document.querySelector('#state code').textContent")
        #expect(shown.hasPrefix(line), "\(shown)")
        let command = shown.split(separator: " ").dropFirst().map { "\($0)" }
        guard let wallet else {
            let added = try await server.run(command)
            return #expect(added.exit == 0, "\(added)")
        }
        let proposal = try Network.proposal(
            try await server.run(command + ["--wallet", wallet]))
        let added = try await server.run(["network", "approve", proposal])
        #expect(added.stdout.contains("carried-out"), "\(added)")
    }

    /// The device is given away: its key takes itself back, and the wallet file's is left.
    private static func remove(_ key: String, _ browser: Browser, _ server: RunningServer)
        async throws
    {
        try await browser.open(named(server.url) + "/keys")
        let rows = "[...document.querySelectorAll('#own-keys tr')]"
        let row = "\(rows).find((row) => row.innerText.startsWith('\(key)'))"
        try await browser.wait("document.querySelector('#make[data-ready]') && \(row)")
        try await browser.run("\(row).querySelector('button').click()")
        try await browser.wait(
            "document.querySelector('#make[data-ready]') && \(rows).length === 1")
    }

    /// By which others' software knows somebody's key, and the member.
    private static func findIdentifiers(of person: String, _ client: HTTPClient) async throws {
        let shown = try await client.get("/api/v1/people/\(person)").object
        let keys = try #require(shown["keys"] as? [[String: Any]], "\(shown)")
        #expect(keys.map { ($0["did"] as? String)?.prefix(12) } == ["did:key:z6Mk"])
        let document = try await client.get("/.well-known/did.json").object
        let member = try await client.get("/.well-known/cairn").object
        #expect(document["id"] as? String == "did:web:records.example.org", "\(document)")
        #expect(member["did"] as? String == "did:web:records.example.org")
        // NAME+HASH+BASE64, of a byte for the algorithm and the key.
        let checkpoint = try #require((member["checkpointKeys"] as? [String])?.first)
        let text = try #require(checkpoint.split(separator: "+", maxSplits: 2).last)
        let bytes = try #require(Data(base64Encoded: String(text)))
        let multikey = try #require(DIDKey.multibase(.ed25519, Array(bytes.dropFirst())))
        let methods = try #require(document["verificationMethod"] as? [[String: Any]])
        #expect(methods.contains { $0["publicKeyMultibase"] as? String == multikey })
    }

    /// Prints a wallet, scans the page as the browser shows it, and makes a wallet of that.
    private static func printAndScan(
        _ path: String, _ browser: Browser, _ server: RunningServer
    ) async throws {
        let printed = try await wallet(
            ["print", "--wallet", path, "--out", "\(path).html"], at: server)
        try await browser.open("file://\(path).html")
        let picture = URL(filePath: "\(path).png")
        try await browser.screenshot().write(to: picture)
        let scanned = try await ChildProcess("/usr/bin/zbarimg", ["-q", "--raw", picture.path])
            .result(timeoutSeconds: 60)
        #expect(scanned.exit == 0, "\(scanned)")
        try Data(scanned.stdout.utf8).write(to: URL(filePath: "\(path).txt"))
        let pin = try #require(printed["pin"]?.text)
        let restored = try await CairnBinary.run(
            ["wallet", "restore", "\(path).txt", "--out", "\(path).again"],
            environment: ["CAIRN_PIN": pin])
        #expect(restored.exit == 0, "\(restored)")
        let old = try await wallet(["show", path], at: server)
        let new = try await wallet(["show", "\(path).again"], at: server)
        let id = try #require(old["keys"]?.items.first?["id"]?.text)
        #expect(new["keys"]?.items.map { $0["id"]?.text } == [id])
    }

    /// What takes the patient's word before it leaves: she agrees to one, and refuses the next.
    private static func answerReleases(
        in browser: Browser, at url: String, _ bench: Bench
    ) async throws {
        let policy = try await bench.server.run(["release", "policy", "role:patient"])
        #expect(policy.exit == 0, "\(policy)")
        for (button, standing) in [("agreed", "approved"), ("", "refused")] {
            let asked = try await bench.server.run([
                "release", "ask", "Patient/41", "--purpose", "hresch",
            ])
            #expect(asked.exit == 0, "\(asked)")
            try await browser.open(url + "/releases")
            try await browser.wait("document.querySelector('#asked[data-ready] form')")
            #expect(
                try await browser.text("document.querySelector('#asked li').innerText")
                    .contains("asks for Patient/41, version 1, for research."))
            try await browser.run(
                "document.querySelector('#asked button[value=\"\(button)\"]').click()")
            try await browser.wait(
                "document.querySelector('#asked[data-ready] [data-standing=\(standing)]')")
        }
        // What happened has a time, in the zone of whoever looks.
        try await browser.run("document.querySelector('.inbox').click()")
        try await browser.wait(
            "/20[0-9]{2}/.test(document.querySelector('#notices time').textContent)")
    }

    /// Opens the patient's home page by a link.
    private static func logIn(
        _ wallet: String, _ browser: Browser, _ server: RunningServer
    ) async throws {
        let link = try await server.run(["link", "--wallet", wallet, "--server", server.url])
        try await browser.open(named(link.stdout))
        try await browser.wait("location.pathname === '/home'")
    }

    @Test func patientSignsAConsentWithAPasskey() async throws {
        let bench = try await Bench.start(
            "passkey", arguments: ["--public-url", "https://records.example.org"])
        let wallet = "\(bench.folder.path)/patient.wallet"
        let person = try await Self.enrol("patient", wallet, at: bench.server)
        let patient =
            #"{"resourceType":"Patient","id":"41","identifier":"#
            + #"[{"system":"urn:cairn:person","value":"\#(person)"}]}"#
        let stored = try await bench.client.send("PUT", "/fhir/Patient/41", Data(patient.utf8))
        #expect(stored.status == 201, "\(stored)")

        try await Self.findIdentifiers(of: person, bench.client)
        let browser = try await Browser.start(width: 1_280)
        try await Self.logIn(wallet, browser, bench.server)
        try await Self.register(
            "cairn person add-key \(person) webauthn:", browser, bench.server,
            with: wallet)
        // From now on it also logs in.
        try await browser.forget()
        try await browser.open(Self.named(bench.server.url) + "/keys")
        try await browser.wait("document.querySelector('#passkey')")
        try await browser.run("document.querySelector('#passkey').click()")
        // The page that was asked for comes then.
        try await browser.wait("document.querySelector('#make') && location.pathname === '/keys'")
        // A session ends with its key: she goes on with the wallet file's, to remove the passkey.
        try await browser.forget()
        try await Self.logIn(wallet, browser, bench.server)

        try await browser.open(Self.named(bench.server.url) + "/patients/41/consents")
        try await browser.wait("document.querySelector('#consent[data-ready]')")
        try await browser.run(
            """
            const form = document.querySelector('#consent');
            form.elements.type.value = 'deny';
            form.elements.role.value = 'nurse';
            form.querySelector('button').click()
            """)
        try await browser.wait("document.querySelector('#known li')")
        #expect(
            try await browser.text("document.querySelector('#known li').innerText")
                .contains("Everybody with the role nurse"))
        #expect(
            try await browser.text("document.querySelector('#known + p').innerText")
                .contains("copied into another record remains"))
        let listed = try await bench.server.run(["consent", "list", "41", "--wallet", wallet])
        #expect(listed.stdout.contains("deny"), "\(listed)")
        try await browser.wait("document.querySelector('#consent[data-ready]')")
        try await browser.run("document.querySelector('[data-end]').click()")
        try await browser.wait(
            "document.querySelector('#consent[data-ready]') && !document.querySelector('#known li')"
        )

        try await Self.answerReleases(in: browser, at: Self.named(bench.server.url), bench)
        try await Self.remove("Passkey", browser, bench.server)
        // The ledger takes no RSA keys, which Chromium would like to be offered.
        let complaints = try await browser.complaints()
        #expect(complaints.allSatisfy { $0.contains("pubKeyCredParams") }, "\(complaints)")
        try await Self.printAndScan(wallet, browser, bench.server)
        try await browser.quit()
    }

    /// A newly named trustee cannot recover a nurse's key yet. An administrator registers one,
    /// which has a waiting period; the nurse revokes it with the old key, and later leaves.
    @Test func recoveredKeyIsDelayedAndItsOwnerCanRevokeIt() async throws {
        let network = try await Network.pair()
        let hospital = network.hospital
        let clinic = try network.second()
        let old = network.folder.path + "/old"
        let new = network.folder.path + "/new"
        let nurse = try await Self.enrol("nurse", old, at: hospital)
        var plan = ["person", "plan-recovery", "--days", "1", "--wallet", old]
        let trustee = try await Self.wallet(["show", hospital.wallet], at: hospital)
        plan += ["--trustee", try #require(trustee["person"]?.text)]
        let member = try await HTTPClient(url: clinic.url).get("/.well-known/cairn").object[
            "member"]
        plan += ["--member", try #require(member as? String)]
        let planned = try await hospital.run(plan)
        #expect(planned.exit == 0, "\(planned)")
        let token = try await hospital.run(["token", "--wallet", old])
        let client = HTTPClient(
            url: hospital.url, token: token.stdout.trimmingCharacters(in: .whitespacesAndNewlines))
        let written = try await client.send(
            "POST", "/fhir/Patient", Data(#"{"resourceType":"Patient"}"#.utf8))
        let record = try #require(written.object["id"] as? String, "\(written)")

        let fresh = try await Self.wallet(["new", "--out", new, "--person", nurse], at: hospital)
        let key = try #require(fresh["keys"]?.items.first)
        let text = try #require(key["key"]?.text)
        let id = try #require(key["id"]?.text)
        let refused = try await hospital.run(["person", "recover", nurse, text])
        #expect(refused.exit != 0 && refused.stderr.contains("no-recovery"), "\(refused)")
        let added = try await hospital.run(["person", "add-key", nurse, text])
        #expect(added.exit == 0, "\(added)")
        let shown = try await hospital.run(["person", "show", nurse])
        #expect(
            shown.stdout.contains("goodFromMs") && shown.stdout.contains("nextRecoveryMs"),
            "\(shown)")
        let early = try await hospital.run(["person", "show", "me", "--wallet", new])
        #expect(early.exit != 0 && early.stderr.contains("registered"), "\(early)")
        #expect(try await client.get("/network").text.contains("Others have registered a new key"))
        let revoked = try await hospital.run(["person", "revoke-key", nurse, id, "--wallet", old])
        #expect(revoked.exit == 0, "\(revoked)")

        #expect(try await client.get("/fhir/Patient/\(record)").status == 200)
        let left = try await hospital.run(["person", "leave", nurse])
        #expect(left.exit == 0, "\(left)")
        #expect(try await client.get("/fhir/Patient/\(record)").status == 401)
        let stands = try await hospital.client().get("/fhir/Patient/\(record)")
        #expect(stands.status == 200, "\(stands)")
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }

    /// A nurse has lost their only wallet. Their own member's administrator and another member's,
    /// each at their own node, give them a new key, and neither can do it alone.
    @Test(.soak) func twoMembersGiveSomebodyANewKeyForALostWallet() async throws {
        let clock = try await SetClock()
        let network = try await Network.pair(
            hospitalEnvironment: clock.environment, clinicEnvironment: clock.environment)
        let hospital = network.hospital
        let clinic = try network.second()
        let old = network.folder.path + "/old"
        let new = network.folder.path + "/new"
        let nurse = try await Self.enrol("nurse", old, at: hospital)
        var plan = ["person", "plan-recovery", "--days", "1", "--wallet", old]
        for server in [hospital, clinic] {
            let about = try await HTTPClient(url: server.url).get("/.well-known/cairn").object
            plan += ["--member", try #require(about["member"] as? String)]
        }
        let planned = try await hospital.run(plan)
        #expect(planned.exit == 0, "\(planned)")
        let before = try await Self.wallet(["show", old], at: hospital)
        let lost = try #require(before["keys"]?.items.first?["id"]?.text)
        try FileManager.default.removeItem(atPath: old)
        let fresh = try await Self.wallet(["new", "--out", new, "--person", nurse], at: hospital)
        let key = try #require(fresh["keys"]?.items.first?["key"]?.text)

        // Whom somebody names first counts after three days.
        let daySeconds: Int64 = 86_400
        try clock.set(4 * daySeconds)
        let proposal = try Network.proposal(
            try await clock.run(["person", "recover", nurse, key], at: hospital))
        // The clinic's node takes a moment to reach the other one again: its connection seems to
        // have been silent for days.
        try await Network.eventually("the clinic's administrator agrees") {
            let approved = try await clock.run(["network", "approve", proposal], at: clinic)
            return (approved.stdout.contains("carried-out"), "\(approved)")
        }

        // The new key waits for the day that the nurse said. Then it ends the lost one.
        let revoke = ["person", "revoke-key", nurse, lost, "--wallet", new]
        let early = try await clock.run(revoke, at: hospital)
        #expect(early.exit != 0 && early.stderr.contains("registered"), "\(early)")
        try clock.set(6 * daySeconds)
        let revoked = try await clock.run(revoke, at: network.hospital)
        #expect(revoked.exit == 0, "\(revoked)")
    }
}
