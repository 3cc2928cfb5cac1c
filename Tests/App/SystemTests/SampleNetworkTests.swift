import Foundation
import Testing

/// `cairn demo --basic` on its own ports: both members as processes, loaded.
final class SampleNetwork: Sendable {
    /// First of three ports, and where the data lies.
    let port: Int
    let folder: String
    private let script: ChildProcess

    static func start(_ folder: String, port: Int) async throws -> SampleNetwork {
        let script = try ChildProcess(
            try CairnBinary.path(), ["demo", "--basic"],
            environment: ["CAIRN_DATA": folder, "CAIRN_PORT": "\(port)"])
        let home = HTTPClient(url: "http://localhost:\(port)")
        try await script.waitForDemo(in: folder) { $0.contains("[1/4]") }
        let early = try await home.get("/console/sample").text
        try await script.waitForDemo(in: folder) { $0.contains("Ctrl-C stops both") }
        let late = try await home.get("/console/sample").text
        #expect(early.contains("<progress") && early.contains(" of 4: "), "\(early)")
        #expect(!late.contains("<progress") && late.contains("#as=patient"), "\(late)")
        return SampleNetwork(port: port, folder: folder, script: script)
    }

    private init(port: Int, folder: String, script: ChildProcess) {
        self.port = port
        self.folder = folder
        self.script = script
    }

    var output: String { script.stdout }
    var hospital: String { "http://localhost:\(port)" }
    var clinic: String { "http://localhost:\(port + 1)" }

    /// As Ctrl-C does.
    func stop() async throws -> CommandResult {
        script.signal(SIGINT)
        return try await script.result(timeoutSeconds: 60)
    }

    /// The first of several free ports in a row.
    static func freePorts(_ count: Int = 3) throws -> Int { try Network.freePort(count: count) }
}

extension ChildProcess {
    /// Waits until a demo's output says that it is ready.
    ///
    /// A start takes as long as other tests leave it the processor, so it has no deadline. It fails
    /// if the demo exits, or if it adds no file to its data for two minutes.
    func waitForDemo(in folder: String, isReady: (String) -> Bool) async throws {
        var files = 0
        var check = Deadline(seconds: 120)
        while !isReady(stdout) {
            var isStuck = false
            if check.isOver {
                let count = FileManager.default.enumerator(atPath: folder)?.allObjects.count ?? 0
                isStuck = count <= files
                files = count
                check = Deadline(seconds: 120)
            }
            guard isRunning, !isStuck else {
                signal(SIGTERM)
                throw RunningServer.NotReady(
                    description: "the demo did not start: \(stdout)\(stderr)")
            }
            try await Task.sleep(for: .milliseconds(100))
        }
    }
}

@Suite("make run", .serialized)
struct SampleNetworkTests {
    /// Twice: the second start, on other ports, finds all that the first one made, and the data of
    /// both members holds in the end. `ReadmeTests` checks the first start in every run.
    @Test(.soak) func startsTwoMembersAndLoadsOnce() async throws {
        let folder = try TempFolder("run")
        let data = folder.url("data").path
        var network = try await SampleNetwork.start(data, port: try SampleNetwork.freePorts())
        try await expectFirstStart(network)
        let first = try await network.stop()
        #expect(first.exit == 0 && !first.stderr.contains(#/error|warning/#), "\(first)")

        network = try await SampleNetwork.start(data, port: try SampleNetwork.freePorts())
        let clinic = HTTPClient(url: network.clinic)
        try await Network.eventually("the clinic finds the hospital") {
            let ready = try await clinic.get("/readyz").text
            return (ready.contains("\nfollowing"), ready)
        }
        #expect(!network.output.contains("created"), "\(network.output)")
        try await expectWholeTimeline(network)
        #expect(try await network.stop().exit == 0)
        for member in ["hospital", "clinic"] {
            let verified = try await CairnBinary.run(["verify", "--data", "\(data)/\(member)"])
            #expect(verified.exit == 0, "\(verified)")
        }
    }

    func expectFirstStart(_ network: SampleNetwork) async throws {
        #expect(network.output.contains("Open \(network.hospital) and"), "\(network.output)")
        let loaded = network.output.components(separatedBy: "\n").filter { $0.contains("created") }
        #expect(loaded.count == 2 && loaded.allSatisfy { $0.contains(" 0 failed") }, "\(loaded)")
        try await expectWholeTimeline(network)
        try await expectTheLinkCanBeCut(network)
    }

    private func expectTheLinkCanBeCut(_ network: SampleNetwork) async throws {
        func set(_ link: String, at url: String, _ headers: [String: String] = [:]) async throws
            -> Int
        {
            try await HTTPClient(url: url).send(
                "POST", "/console/sample/link", Data("link=\(link)".utf8),
                type: "application/x-www-form-urlencoded", headers: headers
            ).status
        }
        #expect(try await set("cut", at: network.hospital) == 404)
        #expect(try await set("cut", at: network.clinic, ["Sec-Fetch-Site": "cross-site"]) == 403)
        for (link, state) in [("cut", "\noffline since"), ("connected", "\nfollowing")] {
            #expect(try await set(link, at: network.clinic) == 204)
            try await Network.eventually("the clinic's link is \(link)") {
                let ready = try await HTTPClient(url: network.clinic).get("/readyz")
                return (ready.status == 200 && ready.text.contains(state), ready.text)
            }
        }
    }

    /// The files of one patient arrive side by side; whichever is first, all of it is theirs.
    private func expectWholeTimeline(_ network: SampleNetwork) async throws {
        let page = URL(filePath: network.folder + "/sample/sample.json")
        let root = try #require(
            try JSONSerialization.jsonObject(with: Data(contentsOf: page)) as? [String: Any])
        let persons = try #require(root["persons"] as? [[String: Any]])
        let records = try #require(persons[0]["patients"] as? [[String: Any]])
        let id = try #require(records[1]["id"] as? String)
        let token = try await CairnBinary.run([
            "token", "--server", network.clinic, "--wallet",
            network.folder + "/clinic/wallets/administrator.wallet",
        ])
        let client = HTTPClient(
            url: network.clinic,
            token: token.stdout.trimmingCharacters(in: .whitespacesAndNewlines))
        let timeline = try await client.get("/patients/\(id)/timeline")
        let items = try #require(timeline.object["items"] as? [[Any]])
        let count = try #require(records[1]["resources"] as? Int)
        // A patient, a consent and binaries have no place of their own in time.
        #expect(items.count > count * 8 / 10 && items.count <= count, "\(items.count) of \(count)")
    }
}
