import Foundation
import Testing

@Suite("Another FHIR server's data moves in whole")
struct MigrationTests {
    private static let old = "https://old.example/fhir"

    private static func meta(_ version: Int, _ more: String = "") -> String {
        #""meta":{"versionId":"\#(version)","#
            + #""lastUpdated":"2019-03-0\#(version)T10:00:00Z"\#(more)}"#
    }

    private static func patient(_ id: String, _ version: Int, meta more: String = "") -> String {
        #"{"resourceType":"Patient","id":"\#(id)",\#(meta(version, more)),"#
            + #""name":[{"family":"V\#(version)"}]}"#
    }

    private static func note(_ id: String, about subject: String) -> String {
        #"{"resourceType":"Observation","id":"\#(id)",\#(meta(1)),"status":"final","#
            + #""code":{"text":"x"},"subject":{"reference":"\#(subject)"}}"#
    }

    private func load(_ bench: Bench, _ lines: [String], _ options: String...) async throws
        -> CommandResult
    {
        let file = try bench.file("export.ndjson", lines.joined(separator: "\n"))
        return try await bench.server.run(["load", file] + options)
    }

    private func read(_ bench: Bench, _ path: String) async throws -> JSONText {
        try JSONText(try await bench.client.get("/fhir/\(path)").body)
    }

    /// The family names in a Patient's history, newest first.
    private func history(_ bench: Bench, _ id: String) async throws -> [String] {
        try await read(bench, "Patient/\(id)/_history")["entry"]?.items.map {
            $0["resource"]?["name"]?.items.first?["family"]?.text ?? "deleted"
        } ?? []
    }

    @Test func versionsAreStoredInOrderAndNeverOverALaterChange() async throws {
        let bench = try await Bench.start("migration")
        let export =
            [3, 2, 1].map { Self.patient("a", $0) } + (1...5).map { Self.patient("b", $0) }
            + [Self.patient("c", 1, meta: #","project":"x""#)]
        let first = try await load(bench, export)
        #expect(first.exit == 0 && first.stderr.contains("meta.project"), "\(first)")
        #expect(first.stdout.contains(/Patient +9 +9 +0 +0\n/), "\(first)")
        #expect(try await history(bench, "a") == ["V3", "V2", "V1"])
        #expect(try await history(bench, "b") == ["V5", "V4", "V3", "V2", "V1"])
        let tags = try await read(bench, "Patient/a")["meta"]?["tag"]?.items
        #expect(tags?.contains { $0["code"]?.text == "2019-03-03T10:00:00Z" } == true)
        let again = try await load(bench, export)
        #expect(again.exit == 0 && again.stdout.contains(/Patient +9 +0 +9 +0\n/), "\(again)")

        // A correction as clients make it, which keeps the tags; and a deletion.
        let served = String(
            decoding: try await bench.client.get("/fhir/Patient/a").body, as: UTF8.self)
        let corrected = try await load(bench, [served.replacing("V3", with: "Corrected")])
        #expect(corrected.exit == 0, "\(corrected)")
        #expect(try await bench.client.send("DELETE", "/fhir/Patient/c").status == 204)
        let stale = try await load(bench, export)
        #expect(stale.exit == 3 && stale.stdout.contains(/Patient +9 +0 +7 +2\n/), "\(stale)")
        #expect(stale.stderr.contains("was changed on") && stale.stderr.contains("was deleted on"))
        #expect(try await load(bench, [Self.patient("b", 4)]).stderr.contains("a newer version"))
        let later = try await load(bench, [Self.patient("a", 4), Self.patient("b", 6)])
        #expect(later.stdout.contains(/Patient +2 +1 +0 +1\n/), "\(later)")
        #expect(try await history(bench, "a").first == "Corrected")
        #expect(try await history(bench, "b").first == "V6")
        #expect(try await history(bench, "c").first == "deleted")
        #expect(try await load(bench, [Self.patient("a", 4)], "--overwrite").exit == 0)
        #expect(try await history(bench, "a").first == "V4")
        try await anotherServersIDsReplaceNothing(bench)
    }

    private func anotherServersIDsReplaceNothing(_ bench: Bench) async throws {
        func person(_ id: String, _ version: Int, born: String) -> String {
            Self.patient(id, version).replacing(#""name""#, with: #""birthDate":"\#(born)","name""#)
        }
        let first = person("1", 1, born: "1950")
        #expect(try await load(bench, [first], "--source-base", Self.old).exit == 0)
        let result = Self.note("result", about: "Patient/1")
        let sameVersion = Self.patient("1", 1).replacing("2019", with: "2020")
        let other = person("1", 2, born: "1990")
        let plain = other.replacing(Self.meta(2) + ",", with: "")
        let transaction =
            #"{"resourceType":"Bundle","type":"transaction","entry":[{"resource":\#(other),"#
            + #""request":{"method":"PUT","url":"Patient/1"}}]}"#
        let twice = [first.replacing(Self.meta(1) + ",", with: ""), plain]
        let refusals = [
            ("node has another person", try await load(bench, [result, plain])),
            ("node has another person", try await load(bench, [result, transaction])),
            ("load has another person", try await load(bench, twice)),
            (
                "from another server, \(Self.old)",
                try await load(
                    bench, [result, Self.patient("1", 2)], "--overwrite", "--source-base",
                    "https://other.example/fhir")
            ),
            ("with another date", try await load(bench, [result, sameVersion])),
            ("another person", try await load(bench, [result, other])),
            (
                "the load has the same id",
                try await load(
                    bench,
                    [first, sameVersion].map { $0.replacing(#""id":"1""#, with: #""id":"2""#) })
            ),
        ]
        for (reason, refused) in refusals {
            #expect(refused.exit == 3 && refused.stderr.contains(reason), "\(refused)")
        }
        #expect(try await history(bench, "1") == ["V1"])
        #expect(try await bench.client.count("Observation?patient=1") == 0)

        // Her own server may correct anything.
        let corrected = person("1", 2, born: "1951")
        #expect(try await load(bench, [corrected], "--source-base", Self.old + "/").exit == 0)
        #expect(try await history(bench, "1") == ["V2", "V1"])
    }

    @Test func referencesKeepTheirMeaning() async throws {
        let bench = try await Bench.start("migration")
        let provenance =
            #"{"resourceType":"Provenance","id":"early",\#(Self.meta(1)),"#
            + #""recorded":"2019-03-01T10:00:00Z","agent":[{"who":{"display":"x"}}],"#
            + #""target":[{"reference":"Observation/kept/_history/1"}]}"#
        let export = [
            provenance, Self.patient("p", 7), Self.patient("p", 4),
            Self.note("url", about: "\(Self.old)/Patient/p"),
            Self.note("kept", about: "Patient/p/_history/7"),
            Self.note("lost", about: "Patient/p/_history/1"),
        ]
        let asked = try await load(bench, export, "--concurrency", "1")
        #expect(asked.exit == 3 && asked.stderr.contains("--source-base \(Self.old)"), "\(asked)")
        #expect(asked.stderr.contains("a version that was not loaded"), "\(asked)")
        #expect(asked.stdout.contains(/Provenance +1 +1 +0 +0\n/), "\(asked)")
        let told = try await load(bench, export, "--source-base", Self.old + "/")
        #expect(told.exit == 0 && told.stdout.contains(/Observation +3 +1 +2 +0\n/), "\(told)")
        #expect(try await bench.client.count("Observation?patient=p") == 3)
        let kept = try await read(bench, "Observation/kept")["subject"]
        #expect(kept?["reference"]?.text == "Patient/p/_history/2")
        let lost = try await read(bench, "Observation/lost")["subject"]
        #expect(lost?["reference"]?.text == "Patient/p")
        let original = lost?["_reference"]?["extension"]?.items.first?["valueString"]
        #expect(original?.text == "Patient/p/_history/1")
        let target = try await read(bench, "Provenance/early")["target"]?.items.first
        #expect(target?["reference"]?.text == "Observation/kept/_history/1")
    }

    @Test func aRecordWithoutItsPatientIsReported() async throws {
        let bench = try await Bench.start("migration")
        let notes = ["here", "nobody"].map { Self.note($0, about: "Patient/\($0)") }
        _ = try await load(bench, [Self.patient("here", 1)])
        let warned = try await load(bench, notes)
        #expect(warned.exit == 0 && warned.stderr.contains("such as Patient/nobody"), "\(warned)")
        let batch =
            #"{"resourceType":"Bundle","type":"batch","entry":[{"resource":\#(notes[1]),"#
            + #""request":{"method":"POST","url":"Observation"}}]}"#
        #expect(try await load(bench, [batch]).stderr.contains("such as Patient/nobody"))
        let whole = try await load(bench, notes + [Self.patient("nobody", 1)])
        #expect(!whole.stderr.contains("not in the load"), "\(whole)")
    }

    @Test func aManifestLoadsItsFilesAndAHistoryItsDeletions() async throws {
        let bench = try await Bench.start("migration")
        let manifest = try bench.file(
            "manifest.json",
            """
            {"transactionTime":"2019-04-01T00:00:00Z",
            "request":"\(Self.old)/Group/1/$export?_type=x",
            "output":[{"type":"Patient","url":"https://files.example/1/Patient.ndjson?t=1",
            "count":1},
            {"type":"Observation","url":"https://files.example/1/Observation.ndjson"}],"error":[]}
            """)
        let patients = try bench.file("Patient.ndjson", Self.patient("p", 1))
        let gzip = try Process.run(URL(filePath: "/bin/gzip"), arguments: [patients])
        gzip.waitUntilExit()
        let whole = try Data(contentsOf: URL(filePath: patients + ".gz"))
        try whole.dropLast(4).write(to: URL(filePath: patients + ".gz"))
        let broken = try await bench.server.run(["load", manifest])
        #expect(broken.exit == 3 && broken.stderr.contains("truncated gzip"), "\(broken)")
        #expect(broken.stderr.contains("of the type Observation, but the files have 0"))
        #expect(try await bench.client.count("Patient") == 0)
        try whole.write(to: URL(filePath: patients + ".gz"))
        _ = try bench.file("Observation.ndjson", Self.note("o", about: "\(Self.old)/Patient/p"))
        let loaded = try await bench.server.run(["load", manifest])
        #expect(loaded.exit == 0 && loaded.stdout.hasPrefix("2 created"), "\(loaded)")
        #expect(try await bench.client.count("Observation?patient=p") == 1)

        let deletion =
            #""request":{"method":"DELETE","url":"Patient/h/_history/3"},"#
            + #""response":{"status":"200 OK","etag":"W/\"3\""}"#
        let entries = [deletion] + [2, 1].map { #""resource":\#(Self.patient("h", $0))"# }
        let bundle = try bench.file("history.json", Sample.bundle("history", entries))
        for _ in 0..<2 {
            let result = try await bench.server.run(["load", bundle])
            #expect(result.exit == 0, "\(result)")
            #expect(try await history(bench, "h") == ["deleted", "V2", "V1"])
        }
    }

    @Test func aLaterLoadRepairsReferencesAndNothingIsDroppedInSilence() async throws {
        let bench = try await Bench.start("migration")
        let note = Self.note("o", about: "\(Self.old)/Patient/p")
        #expect(try await load(bench, [note]).stderr.contains("--source-base"))
        #expect(try await load(bench, [Self.patient("p", 1)]).exit == 0)
        #expect(try await load(bench, [note]).exit == 3)
        #expect(try await load(bench, [note], "--source-base", Self.old).exit == 0)
        #expect(try await bench.client.count("Observation?patient=p") == 1)

        let deletion = Sample.bundle("transaction", [Sample.entry("DELETE", "Observation/o")])
        #expect(try await load(bench, [deletion]).exit == 0)
        #expect(try await bench.client.get("/fhir/Observation/o").status == 410)

        let twins = [Self.patient("t", 1).replacing("V1", with: "Other"), Self.patient("t", 1)]
        #expect(try await load(bench, twins).stderr.contains("other content for the same version"))
        let versions = [1, 2].map { Self.patient("v", $0) }
        let invalid = versions[0].replacing(#""name""#, with: #""nome""#)
        #expect(try await load(bench, [invalid, versions[1]]).stderr.contains("waits for"))
        #expect(try await load(bench, versions).exit == 0)
        #expect(try await history(bench, "v") == ["V2", "V1"])

        let page = Sample.bundle("searchset", [#""resource":\#(Self.patient("p", 1))"#])
            .replacing(#""entry""#, with: #""link":[{"relation":"next","url":"x"}],"entry""#)
        let files = try [bench.file("page.json", page), bench.file("none.ndjson", "\n")]
        let partial = try await bench.server.run(["load"] + files).stderr
        #expect(partial.contains("`next` link") && partial.contains("is empty"), "\(partial)")
    }

    @Test func failedDownloadsFailTheLoad() async throws {
        let bench = try await Bench.start("migration")
        let responses = [
            #"{"resourceType":"OperationOutcome","issue":[{"severity":"error","code":"expired"}]}"#,
            #"{"resourceType":"Binary","contentType":"application/fhir+ndjson","data":"e30="}"#,
        ]
        let refused = try await load(bench, responses)
        #expect(refused.exit == 3 && refused.stderr.contains("download it again"), "\(refused)")
        #expect(refused.stderr.contains("inside a Binary"))

        let output = ["twin1", "twin2"].map { #"{"type":"Patient","url":"\#($0)","count":1}"# }
        let manifest =
            #"{"transactionTime":"2026-01-01T00:00:00Z","link":[{"relation":"next","url":"x"}],"#
            + #""output":[\#(output.joined(separator: ","))]}"#
        for name in ["twin1", "twin2"] {
            _ = try bench.file("\(name).ndjson", Self.patient("p", 1))
        }
        let twins = try await bench.server.run(["load", bench.file("manifest.json", manifest)])
        #expect(twins.exit == 3 && twins.stderr.contains("is the same as"), "\(twins)")
        #expect(twins.stderr.contains("a further page"))
    }

    @Test func oneCommandMakesAServiceAccount() async throws {
        let bench = try await Bench.start("migration")
        let command = ["client", "service", "lab", "--role", "nurse", "--data", bench.server.data]
        let made = try await bench.server.run(command + ["--json"])
        let secret = try #require(try JSONText(Data(made.stdout.utf8))["secret"]?.text, "\(made)")
        #expect(try await bench.server.run(command).exit == 2)
        let elsewhere = ["client", "service", "ward", "--role", "nurse", "--data"]
        #expect(try await bench.server.run(elsewhere + [bench.folder.path]).exit == 2)
        let plain = try await bench.server.run(elsewhere + [bench.server.data])
        #expect(plain.stdout.contains("\nclient secret"), "\(plain)")
        var client = HTTPClient(url: bench.client.url)
        let form =
            "grant_type=client_credentials&scope=system/*.rs+system/Patinet.c&client_id=lab&client_secret="
        let answer = try await client.send(
            "POST", "/oauth/token", Data((form + secret).utf8),
            type: "application/x-www-form-urlencoded")
        #expect(answer.object["scope"] as? String == "system/*.rs")
        client.token = answer.object["access_token"] as? String
        #expect(try await client.get("/fhir/Patient").status == 200, "\(answer)")
    }
}
