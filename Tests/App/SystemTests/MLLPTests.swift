import Foundation
import LocalEtcd
import Testing

/// The program with `mllp_send` of the Python package `hl7`.
@Suite struct MLLPTests {
    private static let client = "/usr/bin/mllp_send"
    private static let canRun =
        FileManager.default.fileExists(atPath: client)
        || ProcessInfo.processInfo.environment["CI"] != nil

    @Test(.enabled(if: canRun, "mllp_send is missing (Debian: python3-hl7)"))
    func whatWasAcknowledgedSurvivesAKill() async throws {
        let folder = try TempFolder("mllp")
        let port = try LoopbackPorts.reserve()
        let count = 5
        let messages = (1...count).map {
            """
            MSH|^~\\&|LIS|LAB|CAIRN|HOSP|20260301120000+0100||ORU^R01|M\($0)|P|2.5.1
            PID|1||4711^^^HIS^MR||Okafor^Ada||19800203|F
            OBR|1||F\($0)|2823-3^Potassium^LN
            OBX|1|NM|2823-3^Potassium^LN||4.\($0)|mmol/L|||||F

            """
        }
        try folder.write(Data(messages.joined().utf8), to: "results.hl7")
        func start() async throws -> RunningServer {
            try await RunningServer.start(
                folder.path + "/data", arguments: ["--mllp-listen", "127.0.0.1:\(port)"])
        }
        func send() async throws {
            let arguments = [
                "--loose", "-f", folder.url("results.hl7").path, "-p", "\(port)", "127.0.0.1",
            ]
            let sent = try await ChildProcess(Self.client, arguments).result(timeoutSeconds: 120)
            #expect((1...count).allSatisfy { sent.stdout.contains("MSA|AA|M\($0)") }, "\(sent)")
        }
        // The node cannot sign with a locked wallet. It starts, and an administrator does.
        let secret = ["CAIRN_PASSPHRASE": "a long passphrase"]
        let locked = try await RunningServer.start(
            folder.path + "/locked",
            arguments: ["--mllp-listen", "127.0.0.1:\(port)", "--passphrase"], environment: secret)
        let hint = /cairn (person enrol --person \w+ --role nurse)/
        try await Network.eventually("it names the command") {
            (locked.stderr.contains(hint), locked.stderr)
        }
        let command = try #require(locked.stderr.firstMatch(of: hint)).1
        let enrolled = try await CairnBinary.run(
            command.split(separator: " ").map(String.init)
                + ["--server", locked.url, "--wallet", locked.wallet], environment: secret)
        try #require(enrolled.exit == 0, "\(enrolled)")
        try await send()
        #expect(try await locked.stop().exit == 0)

        let first = try await start()
        try await send()
        try await first.kill()

        let second = try await start()
        #expect(try await second.client().count("Observation") == count)
        try await send()
        #expect(try await second.client().count("Provenance") == count)
        // The interface is the author, and has the same account after the restart.
        let people = try await second.run(["person", "list"]).stdout.split(separator: "\n")
        let account = try #require(people.first { $0.contains("nurse") }).prefix { $0 != " " }
        #expect(people.count == 2, "\(people)")
        let origins = try JSONText(try await second.client().get("/fhir/Provenance").body)
        let authors = origins["entry"]?.items.map {
            $0["resource"]?["agent"]?.items.first?["who"]?["identifier"]?["value"]?.text
        }
        #expect(authors == Array(repeating: String(account), count: count))
        #expect(try await second.stop().exit == 0)
    }

    @Test func plainConnectionsAreForLoopbackOnly() async throws {
        let folder = try TempFolder("mllp")
        let result = try await CairnBinary.run(
            ["serve", "--data", folder.path + "/data", "--mllp-listen", "0.0.0.0:0"])
        #expect(result.exit == 2 && result.stderr.contains("needs TLS"), "\(result)")
    }
}
