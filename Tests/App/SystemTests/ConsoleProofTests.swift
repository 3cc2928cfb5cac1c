import Foundation
import Testing

/// Verify in the browser: it holds for what was stored, and names what was altered on the way.
@Suite("The browser checks what it shows", .serialized)
struct ConsoleProofTests {
    /// Alters an answer before the page's script sees it; a proof's own digest is made to fit.
    private static func tamper(_ change: String) -> String {
        """
        const wire = await import('/assets/wire.js');
        const real = window.fetch;
        window.fetch = async (place, ...rest) => {
          const answer = await real(place, ...rest);
          if (!String(place).includes('/proof')) return answer;
          const file = new Uint8Array(await answer.arrayBuffer());
          const end = file.length - 32;
          const proof = new wire.Message(file.subarray(14, end));
          const transaction = new wire.Message(proof.message(5).bytes(1));
          const note = proof.bytes(8);
          const lines = new TextDecoder().decode(note).split('\\n');
          const at = (text) => {
            const sought = wire.utf8(text);
            for (let i = 0; ; i++) if (wire.equal(note.subarray(i, i + sought.length), sought)) return i;
          };
          \(change)
          file.set(await wire.sha256(file.subarray(0, end)), end);
          return new Response(file, { headers: answer.headers });
        };
        """
    }

    /// What is altered, and the first check that must turn red by its name.
    static let alterations: [(what: String, change: String, name: String)] = [
        ("content", "proof.message(9).bytes(2)[40] ^= 1;", "Content"),
        ("secret", "proof.message(9).bytes(1)[0] ^= 1;", "Content"),
        ("stamp", "transaction.messages(2)[0].bytes(4)[9] ^= 1;", "Signatures"),
        ("submission", "proof.message(5).bytes(6)[3] ^= 1;", "Node"),
        ("path", "proof.message(5).all(8)[0][0] ^= 1;", "Inclusion"),
        (
            "root", "{ const i = at(lines[2]); note[i + 5] = note[i + 5] === 65 ? 66 : 65; }",
            "Inclusion"
        ),
        ("header", "{ const h = proof.message(6).bytes(1); h[h.length - 1] ^= 1; }", "Block"),
        (
            "cosignature",
            "{ const i = at(lines[4]) + wire.utf8(lines[4]).length - 12; note[i] = note[i] "
                + "=== 65 ? 66 : 65; }",
            "Cosignatures"
        ),
        ("genesis", "proof.bytes(2)[60] ^= 1;", "Network"),
    ]

    @Test func everyAlterationTurnsRedByItsName() async throws {
        let console = try await ConsoleBench.start("tamper")
        let browser = try await console.browser(width: 1_280)
        let reference = "Observation/\(console.weight)"
        try await console.show(reference, browser)
        #expect(try await console.verdict(browser) == "Verified in this browser")
        let steps = try await browser.number("document.querySelectorAll('.steps .ok').length")
        #expect(steps == 10)
        try await browser.picture("verified")
        for (what, change, name) in Self.alterations {
            try await console.show(reference, browser)
            try await browser.run(Self.tamper(change))
            let verdict = try await console.verdict(browser)
            #expect(verdict.hasPrefix("Verification failed: "), "\(what): \(verdict)")
            let red = try await browser.text(
                "[...document.querySelectorAll('.steps .bad .name')].map((n) => "
                    + "n.textContent).join()"
            )
            #expect(red.split(separator: ",").contains(Substring(name)), "\(what): \(red)")
            if what == "cosignature" || what == "content" || what == "submission" {
                // Nothing else depends on it.
                #expect(red == name || red == "Content,Shown here", "\(what): \(red)")
            }
            if what == "stamp" { try await browser.picture("altered-stamp") }
        }
        #expect(
            try await browser.text(
                "document.querySelector('#list .bad.mark, #list .mark.bad').className"
            )
            .contains("bad"))
        try await checkDeferredWrites(browser)
        try await browser.quit()
    }

    private func checkDeferredWrites(_ browser: Browser) async throws {
        for (vector, expected) in [
            ("deferred", ["Signatures ok", "Block ok", "according to the node on"]),
            ("deferred-and-released", ["Signatures open", "a privacy officer released it"]),
            ("deferred-by-a-revoked-key", ["Signatures bad"]),
            ("deferred-into-the-future", ["Block bad"]),
        ] {
            let file = CairnBinary.repository.appending(
                path: "Tests/Vectors/proofs/\(vector).proof")
            let script = """
                const { verify } = await import('/assets/verify.js');
                const said = [];
                await verify(Uint8Array.from(\([UInt8](try Data(contentsOf: file)))), {},
                  (...words) => said.push(words.join(' ')));
                return said.join('; ');
                """
            let said = try await browser.run(script) as? String ?? ""
            #expect(expected.allSatisfy { said.contains($0) }, "\(vector): \(said)")
        }
    }

    /// A mark says what was checked: not the next version, nor the record beside it.
    @Test func onlyWhatWasCheckedIsMarked() async throws {
        let console = try await ConsoleBench.start("marks")
        let browser = try await console.browser(width: 1_280)
        let reference = "Observation/\(console.weight)"
        try await console.show(reference, browser)
        #expect(try await console.verdict(browser) == "Verified in this browser")
        let link = "#list a[data-record=\"\(reference)\"] .mark"
        let mark = "document.querySelector('\(link)').className"
        #expect(try await browser.text(mark) == "mark full")
        // Somebody opens the next one, and wants it checked before it is there.
        let asked = try await browser.text(
            """
            (() => {
              const [real, asked] = [window.fetch, []];
              window.fetch = (place, ...rest) => {
                asked.push(String(place));
                return real(place, ...rest);
              };
              [...document.querySelectorAll('#list a')]
                .find((link) => link.dataset.record !== '\(reference)').click();
              document.dispatchEvent(new KeyboardEvent('keydown', { key: 'v' }));
              return asked.filter((place) => place.includes('/proof')).join();
            })()
            """)
        #expect(asked == "")
        var changed = Samples.weight(
            ["reference": "Patient/\(console.patient)"], "2024-06-01", 99)
        changed["resourceType"] = "Observation"
        changed["id"] = console.weight
        let stored = try await console.bench.client.send(
            "PUT", "/fhir/\(reference)", try JSONSerialization.data(withJSONObject: changed))
        #expect(stored.status == 200, "\(stored)")
        try await browser.open(console.url + "/network")
        try await browser.open(console.page)
        try await browser.showTimeline()
        #expect(try await browser.text(mark) == "mark half")
        try await browser.quit()
    }

    /// Node and member have other keys since the founding.
    @Test func replacedKeysAreFollowed() async throws {
        let console = try await ConsoleBench.start("keys")
        let server = console.bench.server
        @Sendable func rotate(_ kind: String) async throws {
            let result = try await server.run(["secrets", "rotate", kind, "--data", server.data])
            #expect(result.exit == 0, "\(result)")
        }
        async let stamp: Void = rotate("stamp")
        async let checkpoint: Void = rotate("checkpoint")
        _ = try await (stamp, checkpoint)
        let browser = try await console.browser(width: 1_280)
        try await console.show("Observation/\(console.weight)", browser)
        #expect(try await console.verdict(browser) == "Verified in this browser")
        try await browser.quit()
    }

    /// Whom somebody trusts gave them a new key, with which they stamped.
    @Test(.soak) func recoveredKeysAreFollowed() async throws {
        let console = try await ConsoleBench.start("recovered")
        let browser = try await console.browser(width: 1_280)
        let proof = try Data(
            contentsOf: CairnBinary.repository.appending(
                path: "Tests/Vectors/proofs/key-recovered-by-a-proposal.proof"))
        let said = try await browser.run(
            """
            const wire = await import('/assets/wire.js');
            const { verify } = await import('/assets/verify.js');
            const text = atob('\(proof.base64EncodedString())');
            const file = Uint8Array.from(text, (one) => one.charCodeAt(0));
            const genesis = new wire.Message(file.subarray(14, file.length - 32)).bytes(2);
            const network = wire.hex(await wire.domainDigest('genesis', genesis));
            let said = '';
            await verify(file, { network }, (name, state, words) => {
              if (name === 'Signatures') said = `${state}: ${words}`;
            });
            return said;
            """)
        #expect((said as? String)?.hasPrefix("ok: author's signature") == true, "\(said)")
        try await browser.quit()
    }

    /// A file is a record of its own: its bytes as shown, and its proof.
    @Test func filesAreCheckedWithTheRecordThatNamesThem() async throws {
        let console = try await ConsoleBench.start("files")
        let browser = try await console.browser(width: 1_280)
        let reference = "DocumentReference/\(console.signal)"
        try await console.show(reference, browser)
        #expect(try await console.verdict(browser) == "Verified in this browser")
        let said = "document.querySelector('[data-step=\"File Rhythm.edf\"] .words').textContent"
        #expect(try await browser.text(said).contains("match what was signed"))
        try await browser.picture("verified-file")
        let shown = """
            const real = window.fetch;
            window.fetch = async (place, ...rest) => {
              const answer = await real(place, ...rest);
              if (!/files\\/0$/.test(place)) return answer;
              const bytes = new Uint8Array(await answer.arrayBuffer());
              bytes[bytes.length - 1] ^= 1;
              return new Response(bytes);
            };
            """
        let missing = """
            const real = window.fetch;
            window.fetch = (place, ...rest) => real(
              String(place).replace('/files/0/proof', '/files/9/proof'), ...rest);
            """
        let cases = [
            (shown, "what this page shows is not what was signed"),
            (missing, "This record has no such file"),
            (
                Self.tamper("if (place.includes('/files/')) proof.message(9).bytes(2)[9] ^= 1;"),
                "Content: the content gives the commitment"
            ),
        ]
        for (change, words) in cases {
            try await console.show(reference, browser)
            try await browser.run(change)
            #expect(try await console.verdict(browser) == "Verification failed: File Rhythm.edf")
            #expect(try await browser.text(said).contains(words), "\(words)")
        }
        try await browser.quit()
    }

    /// A letter has its text in sections, and a form its answers below the questions.
    @Test func lettersAndFormsAreReadable() async throws {
        let console = try await ConsoleBench.start("letters")
        let browser = try await console.browser(width: 1_280)
        let subject = #""subject":{"reference":"Patient/\#(console.patient)"}"#
        let letter =
            #"{"resourceType":"Composition","status":"final","date":"2024-05-01","#
            + #""type":{"text":"Letter"},"title":"Letter","author":[{"display":"Dr Adeyemi"}],"#
            + #""section":[{"title":"Course","text":{"status":"generated","div":"#
            + #""<div xmlns=\"http://www.w3.org/1999/xhtml\"><p>INR &gt; 3:</p><p>stop</p></div>""#
            + #"}}],\#(subject)}"#
        let form =
            #"{"resourceType":"QuestionnaireResponse","status":"completed","item":["#
            + #"{"linkId":"1","text":"Allergies?","answer":[{"valueString":"Latex","item":["#
            + #"{"linkId":"1.1","text":"Since","answer":[{"valueInteger":1999}]}]}]}],\#(subject)}"#
        for (type, body, lines) in [
            ("Composition", letter, ["Text: INR > 3: stop"]),
            ("QuestionnaireResponse", form, ["Allergies? – Latex", "Since – 1999"]),
        ] {
            let stored = try await console.bench.client.send(
                "POST", "/fhir/\(type)", Data(body.utf8))
            let id = try #require(stored.object["id"] as? String, "\(stored)")
            try await console.show("\(type)/\(id)", browser)
            let said = try await browser.text(
                "[...document.querySelectorAll('#panel dd p')].map((p) => p.textContent).join('|')")
            for line in lines {
                #expect(said.components(separatedBy: "|").contains(line), "\(said)")
            }
        }
        try await browser.quit()
    }

    @Test func aRecordShownOtherwiseThanItWasStampedTurnsRed() async throws {
        let console = try await ConsoleBench.start("shown")
        let browser = try await console.browser(width: 1_280)
        try await browser.open(console.page)
        try await browser.showTimeline()
        try await browser.run(
            """
            const real = window.fetch;
            window.fetch = async (place, ...rest) => {
              const answer = await real(place, ...rest);
              if (!/records\\/Observation\\/[^/]+$/.test(place)) return answer;
              const record = await answer.json();
              record.resource.valueQuantity.value += 10;
              return new Response(JSON.stringify(record));
            };
            document.querySelector('#list a[data-record="Observation/\(console.weight)"]').click();
            """)
        try await browser.wait("document.querySelector('[data-act=verify]')")
        #expect(try await console.verdict(browser) == "Verification failed: Shown here")
        let words = try await browser.text(
            "document.querySelector('.steps .bad .words').textContent")
        #expect(words.contains("valueQuantity.value"))
        try await browser.quit()
    }

    /// The sign before a value belongs to it, and what its laboratory flags is marked.
    @Test func aResultIsShownWithItsSign() async throws {
        let console = try await ConsoleBench.start("sign")
        let result =
            #"{"resourceType":"Observation","status":"final","#
            + #""subject":{"reference":"Patient/\#(console.patient)"},"code":{"text":"Load"},"#
            + #""category":[{"coding":[{"code":"laboratory"}]}],"#
            + #""interpretation":[{"coding":[{"code":"A"}]}],"#
            + #""valueQuantity":{"value":20,"comparator":"<","unit":"copies/mL"}}"#
        let stored = try await console.bench.client.send(
            "POST", "/fhir/Observation", Data(result.utf8))
        #expect(stored.status == 201, "\(stored)")
        let browser = try await console.browser(width: 1_280)
        try await browser.open(console.page)
        try await browser.showTimeline()
        let list = try await browser.text("document.querySelector('#list').innerText")
        #expect(list.contains("<20 copies/mL"), "\(list)")
        let figures = try await browser.text(
            "[...document.querySelectorAll('.last b.out')].map((b) => b.textContent).join()")
        #expect(figures == "<20 !")
        try await browser.quit()
    }

    /// Markup in every field that is shown stays text.
    @Test func whatARecordSaysStaysText() async throws {
        let evil = #"<img src=x onerror="window.struck=1">'"&amp;<script>window.struck=1</script>"#
        let console = try await ConsoleBench.start("text", family: evil)
        let client = console.bench.client
        let subject = ["reference": "Patient/\(console.patient)", "display": evil]
        let resources: [[String: Any]] = [
            [
                "resourceType": "AllergyIntolerance", "patient": subject, "code": ["text": evil],
                "reaction": [["manifestation": [["text": evil]]]],
            ],
            ["resourceType": "Condition", "subject": subject, "code": ["text": evil]],
            [
                "resourceType": "MedicationRequest", "subject": subject, "status": "active",
                "intent": "order", "medicationCodeableConcept": ["text": evil],
                "dosageInstruction": [["text": evil]],
            ],
            [
                "resourceType": "Observation", "subject": subject, "status": "final",
                "code": ["text": evil], "category": [["coding": [["code": "vital-signs"]]]],
                "valueQuantity": ["value": 1, "unit": evil], "note": [["text": evil]],
            ],
            [
                "resourceType": "Observation", "subject": subject, "status": "final",
                "code": ["text": evil], "valueString": evil,
            ],
            [
                "resourceType": "DocumentReference", "status": "current", "subject": subject,
                "description": evil,
                "content": [
                    [
                        "attachment": [
                            "title": evil, "contentType": "text/html",
                            "data": Data(evil.utf8).base64EncodedString(),
                        ]
                    ]
                ],
            ],
        ]
        var references = [String]()
        for resource in resources {
            let type = try #require(resource["resourceType"] as? String)
            let body = try JSONSerialization.data(withJSONObject: resource)
            let answer = try await client.send("POST", "/fhir/\(type)", body)
            #expect(answer.status == 201, "\(answer)")
            references.append("\(type)/\(try #require(answer.object["id"] as? String))")
        }
        let browser = try await console.browser(width: 1_280)
        let query = evil.addingPercentEncoding(withAllowedCharacters: .alphanumerics) ?? ""
        try await browser.open(console.url + "/patients?q=\(query)")
        try await browser.wait("document.title.includes('<img')")
        for reference in references {
            try await console.show(reference, browser)
            #expect(
                try await console.verdict(browser) == "Verified in this browser", "\(reference)")
            try await browser.run(
                "document.querySelectorAll('#panel details').forEach((d) => { d.open = true })")
            #expect(
                try await browser.text("document.querySelector('#panel').innerText").contains(
                    "<img"))
            let struck = try await browser.text(
                "`${window.struck}` + document.querySelectorAll('img[src=x], main script').length")
            #expect(struck == "undefined0", "\(reference)")
        }
        let page = try await browser.text("document.querySelector('main').textContent")
        #expect(page.components(separatedBy: "<img src=x").count > 5)
        let complaints = try await browser.complaints()
        #expect(complaints == [])
        try await browser.quit()
    }
}
