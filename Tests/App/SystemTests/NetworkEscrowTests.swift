import Foundation
import Testing

/// A member's building burns down. Three other members' nodes have its keys, and two of them give
/// them back.
@Suite("Keys in escrow", .serialized)
struct NetworkEscrowTests {
    private func done(_ arguments: [String]) async throws {
        let result = try await CairnBinary.run(arguments)
        guard result.exit == 0 else { throw Network.Problem(description: "\(result)") }
    }

    /// The command that a holder's administrator is told to run.
    private func release(_ recovering: ChildProcess) async throws -> [String] {
        var words: [String] = []
        try await Network.eventually("it says what to do") {
            let line = recovering.stderr.split(separator: "\n")
                .first { $0.contains("cairn escrow release") }
            words = line?.split(separator: " ").dropFirst().map(String.init) ?? []
            return (words.count == 4, recovering.stderr)
        }
        return words + ["--yes"]
    }

    /// A patient with a number, and with what whoever helps them must know.
    private func patient(_ number: String, at clinic: HTTPClient) async throws {
        let body = #"{"resourceType":"Patient","identifier":[{"value":"\#(number)"}]}"#
        let made = try await clinic.send("POST", "/fhir/Patient", Data(body.utf8))
        let id = try #require(made.object["id"] as? String, "\(made)")
        let allergy =
            #"{"resourceType":"AllergyIntolerance","code":{"text":"Penicillin"},"#
            + #""patient":{"reference":"Patient/\#(id)"}}"#
        let noted = try await clinic.send("POST", "/fhir/AllergyIntolerance", Data(allergy.utf8))
        #expect(noted.status == 201, "\(noted)")
    }

    /// Breaks the glass for a patient of a member whose node is dead.
    private func open(
        _ number: String, of custodian: String = "Clinic", at server: RunningServer
    ) async throws -> [String: Any] {
        let start = ContinuousClock.now
        let opened = try await server.run([
            "emergency", number, "--name", "Ada", "--reason", "unconscious", "--at", custodian,
            "--json",
        ])
        print("an emergency without the custodian took \(ContinuousClock.now - start)")
        #expect(opened.exit == 0, "\(opened)")
        let answer = try JSONSerialization.jsonObject(with: Data(opened.stdout.utf8))
        return try #require(answer as? [String: Any])
    }

    /// What others keep of a patient opens once the node is dead that keeps the records.
    ///
    /// - Parameter numbers: two patients: a machine that stood still for a moment has a second try.
    /// - Returns: the last answer.
    @discardableResult
    private func emergency(
        _ numbers: [String], of custodian: String = "Clinic", at server: RunningServer,
        killing node: RunningServer
    ) async throws -> [String: Any] {
        try await Network.eventually("the others have the emergency sets") {
            let status = try await CairnBinary.run([
                "escrow", "status", "--json", "--data", node.data,
            ])
            return (!status.stdout.contains(#""emergencySetsMs":0"#), "\(status)")
        }
        try await node.kill()
        // The node gives up waiting after less than three seconds.
        var opened: [String: Any] = [:]
        for number in numbers where (opened["patients"] as? [String])?.first == nil {
            opened = try await open(number, of: custodian, at: server)
        }
        let patient = try #require((opened["patients"] as? [String])?.first, "\(opened)")
        #expect(opened["emergencySet"] != nil, "\(opened)")
        let client = try await server.client()
        #expect(try await client.count("AllergyIntolerance?patient=\(patient)") == 1)
        return opened
    }

    /// The founder's node orders blocks and holds the patient's records. It is killed, so neither
    /// custodian nor ledger is available, and two escrow holders serve the break-glass access.
    @Test(.soak) func breakGlassWorksFromEscrowWhileTheCustodianIsDown() async throws {
        let network = try await Network.pair()
        let laboratory = try await network.partner("Laboratory")
        try await network.nameCareProviders("Laboratory")
        let pharmacy = try await network.partner("Pharmacy")
        // The third holder is one that others reach.
        let port = try Network.freePort()
        #expect(try await network.second().stop().exit == 0)
        try await network.startClinic(arguments: ["--peer-listen", "127.0.0.1:\(port)"])
        let founder = try await network.hospital.client()
        for number in ["4711", "4712"] { try await patient(number, at: founder) }
        let holders = [laboratory.url, pharmacy.url, "https://127.0.0.1:\(port)"]
        try await done(
            ["escrow", "set", "--emergency-sets", "--data", network.hospitalData]
                + holders.flatMap { ["--holder", $0] })
        let opened = try await emergency(
            ["4711", "4712"], of: "Hospital", at: laboratory.server, killing: network.hospital)
        #expect(opened["provisional"] as? Bool == true, "no ledger has it yet: \(opened)")
    }

    @Test(.soak) func aLostNodeComesBackWithTwoOfThree() async throws {
        let network = try await Network.pair()
        let laboratory = try await network.partner("Laboratory")
        try await network.nameCareProviders("Laboratory")
        let pharmacy = try await network.partner("Pharmacy")
        let clinic = try network.second()
        let bench = ErasureBench(
            folder: network.folder, server: clinic, client: try await clinic.client())
        let ids = try await bench.patients(["Okafor", "Lindqvist", "Erased"])
        for number in ["4711", "4712", "4713"] { try await patient(number, at: bench.client) }
        let hospital = "https://127.0.0.1:\(network.peerPort)"
        try await done(
            ["escrow", "set", "--emergency-sets", "--data", clinic.data]
                + [hospital, laboratory.url, pharmacy.url].flatMap { ["--holder", $0] })
        let copy = network.folder.path + "/copy"
        try await done(["backup", "--data", clinic.data, "--to", copy, "--escrow"])
        let person = try #require(
            try await bench.client.get("/api/v1/people/me").object["id"] as? String)
        let granted = try await clinic.run(["person", "grant", "privacy-officer", person])
        #expect(granted.exit == 0, "\(granted)")
        let erased = try await clinic.run([
            "erase", "Patient/\(ids[2])", "--ground", "unlawful", "--out",
            network.folder.path + "/erased.cert",
        ])
        #expect(erased.exit == 0, "\(erased)")
        try await emergency(["4711", "4713"], at: laboratory.server, killing: clinic)
        try FileManager.default.removeItem(atPath: clinic.data)
        // As if the backup had been out of reach, and does not know what was erased since.
        try? FileManager.default.removeItem(atPath: copy + "/erased")

        let data = network.folder.path + "/new"
        let recovering = try ChildProcess(
            try CairnBinary.path(), ["escrow", "recover", "--from", copy, "--data", data])
        let command = try await release(recovering)
        #expect(try await network.hospital.run(command).exit == 0)
        try await Network.eventually("the hospital's part is there") {
            let text = recovering.stderr
            return (text.contains("\(hospital) has released its share"), text)
        }
        #expect(recovering.isRunning && !FileManager.default.fileExists(atPath: data))
        let second = try await pharmacy.server.run(command)
        #expect(second.exit == 0, "\(second)")
        let recovered = try await recovering.result(timeoutSeconds: 60)
        #expect(recovered.exit == 0, "\(recovered)")

        let restored = try await RunningServer.start(data)
        let client = try await restored.client()
        for id in ids.prefix(2) {
            try await Network.eventually("the records open again") {
                let read = try await client.get("/fhir/Patient/\(id)")
                return (read.status == 200, "\(read)")
            }
        }
        let gone = try await client.get("/fhir/Patient/\(ids[2])")
        #expect(ErasureBench.certificate(of: gone) != nil, "\(gone)")
        #expect(try await client.count("Patient?name=okafor") == 1)
        #expect(try await client.count("Patient?name=erased") == 0)
        try await writeOnceCaughtUp(client)
        // Offline writes after the backup would have left no trace.
        #expect(try await client.submitEmptyForm("/lost-records/end").status < 400)
        #expect(try await restored.stop().exit == 0)
        let verified = try await CairnBinary.run(["verify", "--data", data])
        #expect(verified.exit == 0, "\(verified)")
        for server in [network.hospital, pharmacy.server] { try await server.kill() }
        try await Network.eventually("one part is not enough") {
            let refused = try await open("4712", at: laboratory.server)
            let why = refused["problem"] as? String
            return (why?.contains("1 of the 2 key shares") == true, "\(refused)")
        }
    }

    /// A restored node answers reads before it has finished the erasures that writes wait for.
    private func writeOnceCaughtUp(_ client: HTTPClient) async throws {
        try await Network.eventually("the restored node accepts writes") {
            let written = try await client.send(
                "POST", "/fhir/Patient", Data(#"{"resourceType":"Patient"}"#.utf8))
            return (written.status == 201, "\(written)")
        }
    }

    /// One name for both halves would leave nobody the secret one.
    @Test func nothingIsWrittenOverSecretKeys() async throws {
        let folder = try TempFolder("offline-key")
        let path = folder.path + "/both.key"
        let both = try await CairnBinary.run([
            "escrow", "offline-key", "create", "--out", path, "--public", path,
        ])
        #expect(both.exit == 2 && both.stderr.contains("contains secret keys"), "\(both)")
        let text = try String(contentsOfFile: path, encoding: .utf8)
        #expect(text.hasPrefix("-----BEGIN CAIRN OFFLINE KEY-----"))
    }

    /// A member without partners: what a machine writes, only the key in the safe opens.
    @Test func anOfflineKeyOpensABackup() async throws {
        let folder = try TempFolder("offline-key")
        let server = try await RunningServer.start(folder.path + "/data")
        let written = try await server.client().send(
            "POST", "/fhir/Patient", Data(#"{"resourceType":"Patient"}"#.utf8))
        let id = try #require(written.object["id"] as? String, "\(written)")
        let safe = folder.path + "/safe.key"
        let machine = folder.path + "/offline.pub"
        try await done(["escrow", "offline-key", "create", "--out", safe, "--public", machine])
        let copy = folder.path + "/copy"
        let keys = folder.path + "/keys"
        try await done([
            "backup", "--data", server.data, "--to", copy, "--keys", keys, "--offline-key", machine,
        ])
        try await server.kill()
        let data = folder.path + "/restored"
        let restore = ["restore", "--from", copy, "--keys", keys, "--data", data, "--offline-key"]
        let wrong = try await CairnBinary.run(restore + [machine])
        #expect(wrong.exit == 2, "\(wrong)")
        try await done(restore + [safe])
        let restored = try await RunningServer.start(data)
        let read = try await restored.client().get("/fhir/Patient/\(id)")
        #expect(read.status == 200, "\(read)")
    }
}
