import Foundation
import Testing

/// Erasure from the command line, and the evidence that it leaves.
@Suite("cairn erase", .serialized)
struct CommandErasureTests {
    private static let passphrase = ["CAIRN_PASSPHRASE": "a long passphrase"]

    @Test func erasureCertificateVerifiesOffline() async throws {
        let bench = try await ErasureBench.start("erase")
        let ids = try await bench.patients(["Okafor", "Lindqvist"])
        let path = bench.folder.path + "/okafor.cert"
        let erase = ["erase", "--subject", ids[0], "--ground", "unlawful", "--out", path]

        let hold = try await bench.server.run(
            ["erasure", "hold", "--subject", ids[0], "--reason", "lawsuit", "--json"])
        #expect(hold.exit == 0, "\(hold)")
        let held = try await bench.server.run(erase)
        #expect(held.exit == 3 && held.stderr.contains("legal-hold"), "\(held)")
        let placed = try JSONSerialization.jsonObject(with: Data(hold.stdout.utf8))
        let id = try #require((placed as? [String: Any])?["hold"] as? String)
        let lifted = try await bench.server.run(["erasure", "lift", id, "--reason", "case-closed"])
        #expect(lifted.exit == 0, "\(lifted)")

        let erased = try await bench.server.run(erase)
        #expect(erased.exit == 0, "\(erased)")
        let named = "erasing 1 record: Patient/\(ids[0])"
        #expect(erased.stderr.split(separator: "\n").first == named[...], "\(erased)")
        let read = try await bench.client.get("/fhir/Patient/\(ids[0])")
        #expect(ErasureBench.certificate(of: read) != nil, "\(read)")
        let history = try await bench.client.get("/fhir/Patient/\(ids[0])/_history")
        #expect(history.status == 200 && history.text.contains("410 Gone"), "\(history)")
        #expect(try await bench.client.count("Patient?name=okafor") == 0)
        #expect(try await bench.client.get("/fhir/Patient/\(ids[1])").status == 200)

        let genesis = bench.folder.path + "/genesis.cairn"
        try FileManager.default.copyItem(atPath: bench.data + "/genesis.cairn", toPath: genesis)
        let audit = ["audit", "erasure", path, "--trust", genesis]
        let asked = try await CairnBinary.run(audit + ["--server", bench.server.url])
        #expect(asked.exit == 0 && asked.stdout.contains("absent"), "\(asked)")
        #expect(try await bench.server.stop().exit == 0)
        let offline = try await CairnBinary.run(audit)
        #expect(offline.exit == 0 && offline.stdout.contains("unlawful"), "\(offline)")
        let silent = try await CairnBinary.run(audit + ["--server", bench.server.url])
        #expect(silent.exit == 1 && silent.stdout.contains("undetermined"), "\(silent)")
        let verified = try await CairnBinary.run(["verify", "--data", bench.data])
        #expect(verified.exit == 0, "\(verified)")
    }

    @Test func theFirstRunRequestsAndALaterOneApproves() async throws {
        let bench = try await ErasureBench.start("erase-twice", delayDays: 7)
        let patient = "Patient/\(try await bench.patients(["Okafor"])[0])"
        let erase = [
            "erase", patient, "--ground", "unlawful", "--out", bench.folder.path + "/cert",
        ]
        for words in ["nothing was erased yet", "your own request"] {
            let alone = try await bench.server.run(erase)
            #expect(alone.exit == 3 && alone.stderr.contains(words), "\(alone)")
        }
        #expect(try await bench.server.stop().exit == 0)
        let undelayed = try await RunningServer.start(bench.data)
        let erased = try await undelayed.run(erase)
        #expect(erased.exit == 0, "\(erased)")
        #expect(try await undelayed.client().get("/fhir/" + patient).status == 410)
    }

    /// The wrong patient's records would be gone for good.
    @Test func interactiveEraseAsksForConfirmation() async throws {
        let bench = try await ErasureBench.start("erase-typed")
        let patient = "Patient/\(try await bench.patients(["Okafor"])[0])"
        let command =
            "'\(try CairnBinary.path())' erase \(patient) --ground unlawful "
            + "--out '\(bench.folder.path)/cert'"
        let answers: [(text: String, exit: Int32, status: Int)] = [
            ("n\n", 3, 200), ("y\n", 0, 410),
        ]
        for answer in answers {
            // With a terminal of its own.
            let child = try ChildProcess(
                "/usr/bin/script", ["--quiet", "--return", "--command", command, "/dev/null"],
                environment: bench.server.environment, input: answer.text)
            let result = try await child.result(timeoutSeconds: 60)
            #expect(result.exit == answer.exit && result.stdout.contains("[y/N]"), "\(result)")
            let read = try await bench.client.get("/fhir/\(patient)")
            #expect(read.status == answer.status, "\(read)")
        }
    }

    /// A removed disk cannot be checked. The erasure does not wait for it.
    @Test func certificateNamesARemovedBackendAsUndetermined() async throws {
        let bench = try await ErasureBench.start("erase-left")
        let ids = try await bench.patients(["Okafor"])
        let added = try await bench.server.run([
            "vault", "provider", "add", "7", "--directory", "providers/7", "--data", bench.data,
        ])
        #expect(added.exit == 0, "\(added)")
        let file = URL(filePath: bench.data + "/providers.json")
        let lines = try String(contentsOf: file, encoding: .utf8).split(separator: "\n")
        let others = lines.filter { !$0.contains(#""name": "2""#) }
        #expect(others.count == lines.count - 1)
        try Data(others.joined(separator: "\n").utf8).write(to: file, options: .atomic)
        try await Network.eventually("the node does without it") {
            let told = try await bench.client.get("/api/v1/storage").text
            return (told.contains(#""name":"7""#) && !told.contains(#""name":"2""#), told)
        }

        let path = bench.folder.path + "/cert"
        let erased = try await bench.server.run([
            "erase", "Patient/\(ids[0])", "--ground", "unlawful", "--out", path,
        ])
        #expect(erased.exit == 0, "\(erased)")
        let audit = ["audit", "erasure", path, "--trust", bench.data + "/genesis.cairn"]
        let offline = try await CairnBinary.run(audit)
        #expect(offline.exit == 1, "\(offline)")
        #expect(offline.stdout.contains("undetermined  backend 2 of member"), "\(offline)")
        let asked = try await CairnBinary.run(audit + ["--server", bench.server.url])
        #expect(asked.exit == 1 && asked.stdout.contains("but could not check"), "\(asked)")
        #expect(try await bench.server.stop().exit == 0)
    }

    /// A backup is older than an erasure: what comes out of it does not bring the record back.
    @Test func aRestoredBackupDoesNotBringItBack() async throws {
        let bench = try await ErasureBench.start("erase-restore")
        let ids = try await bench.patients(["Okafor", "Lindqvist"])
        let copy = bench.folder.path + "/copy"
        let keys = bench.folder.path + "/keys"
        let backup = try await CairnBinary.run(
            ["backup", "--data", bench.data, "--to", copy, "--keys", keys],
            environment: Self.passphrase)
        #expect(backup.exit == 0, "\(backup)")
        let erased = try await bench.server.run([
            "erase", "Patient/\(ids[0])", "--ground", "unlawful", "--out",
            bench.folder.path + "/cert",
        ])
        #expect(erased.exit == 0, "\(erased)")
        try await bench.server.kill()
        try FileManager.default.removeItem(atPath: bench.data)

        let data = bench.folder.path + "/restored"
        let restored = try await CairnBinary.run(
            ["restore", "--from", copy, "--keys", keys, "--data", data],
            environment: Self.passphrase)
        #expect(restored.exit == 0, "\(restored)")
        let server = try await RunningServer.start(data)
        let client = try await server.client()
        let read = try await client.get("/fhir/Patient/\(ids[0])")
        #expect([404, 410].contains(read.status), "\(read)")
        #expect(try await client.count("Patient?name=okafor") == 0)
        // The same look at what was not erased finds it.
        #expect(try await client.get("/fhir/Patient/\(ids[1])").status == 200)
        #expect(try await client.count("Patient?name=lindqvist") == 1)
        #expect(try await server.stopAfterReview().exit == 0)
        let verified = try await CairnBinary.run(["verify", "--data", data])
        #expect(verified.exit == 0, "\(verified)")
    }

    /// The node is killed at each crash point of an erasure in turn.
    @Test(.soak) func interruptedErasureResumesAfterRestart() async throws {
        let bench = try await ErasureBench.start("erase-crash")
        let ids = try await bench.patients(["Okafor", "Lindqvist"])
        let data = bench.data
        #expect(try await bench.server.stop().exit == 0)
        let crashing = try await RunningServer.start(
            data, crashAt: CrashPointTests.erasing[0])
        let cutOff = try await crashing.run([
            "erase", "Patient/\(ids[0])", "--ground", "order", "--out", bench.folder.path + "/no",
        ])
        #expect(cutOff.exit != 0, "\(cutOff)")
        #expect(try await crashing.ended(timeoutSeconds: 20).exit == 128 + SIGKILL)
        for place in CrashPointTests.erasing.dropFirst() {
            let first = try await CairnBinary.run(["verify", "--data", data])
            #expect(first.exit == 0, "before \(place): \(first)")
            // It goes on at once, perhaps before it is ready.
            let child = try RunningServer.spawn(data, crashAt: place)
            #expect(try await child.result(timeoutSeconds: 30).exit == 128 + SIGKILL, "\(place)")
        }
        let server = try await RunningServer.start(data)
        let client = try await server.client()
        let read = try await client.get("/fhir/Patient/\(ids[0])")
        let id = try #require(ErasureBench.certificate(of: read), "\(read)")
        let path = bench.folder.path + "/cert"
        let saved = try await server.run(["erasure", "certificate", id, "--out", path])
        #expect(saved.exit == 0, "\(saved)")
        let audit = try await CairnBinary.run([
            "audit", "erasure", path, "--trust", data + "/genesis.cairn", "--server", server.url,
        ])
        #expect(audit.exit == 0, "\(audit)")
        #expect(try await client.get("/fhir/Patient/\(ids[1])").status == 200)
        #expect(try await server.stop().exit == 0)
        let verified = try await CairnBinary.run(["verify", "--data", data])
        #expect(verified.exit == 0, "\(verified)")
    }
}
