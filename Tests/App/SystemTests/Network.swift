import Foundation
import LocalEtcd

#if canImport(Glibc)
    import Glibc
#endif

/// A hospital that founded a network and a clinic that joined it, as processes of their own.
final class Network {
    struct Problem: Error, CustomStringConvertible { let description: String }

    let folder: TempFolder
    let peerPort: Int
    /// Between the second node and the first, where one was asked for.
    let relay: Relay?
    var hospital: RunningServer
    private(set) var clinic: RunningServer?

    var hospitalData: String { folder.path + "/hospital" }
    let clinicData: String
    private var peers: [String] { Network.peers(peerPort, relay) }

    private static func peers(_ port: Int, _ relay: Relay?) -> [String] {
        let url = relay.map { ["--peer-url", "https://127.0.0.1:\($0.port)"] } ?? []
        return ["--peer-listen", "127.0.0.1:\(port)"] + url
    }

    /// Starts the hospital alone.
    ///
    /// - Parameters:
    ///   - clinicData: where the clinic's node will keep its data, if elsewhere.
    ///   - relayed: whether nodes reach each other through a relay that can hold what they say.
    ///   - arguments: more options of the hospital's `cairn serve`.
    ///   - environment: of the hospital's process.
    ///   - prepare: puts data where the hospital's node will find it; founds a network otherwise.
    init(
        clinicData: String? = nil, relayed: Bool = false, arguments: [String] = [],
        environment: [String: String] = [:], prepare: (String) async throws -> Void = { _ in }
    ) async throws {
        folder = try TempFolder("network")
        self.clinicData = clinicData ?? folder.path + "/clinic"
        peerPort = try Network.freePort()
        relay = relayed ? try Relay(to: peerPort) : nil
        try await prepare(folder.path + "/hospital")
        hospital = try await RunningServer.start(
            folder.path + "/hospital",
            arguments: ["--member", "Hospital", "--kind", "hospital"]
                + Network.peers(peerPort, relay) + arguments,
            environment: environment)
    }

    /// Starts both.
    ///
    /// - Parameters:
    ///   - hospitalEnvironment: of the hospital's process.
    ///   - clinicEnvironment: of the clinic's process.
    ///   - shared: options of both nodes' `cairn serve`.
    static func pair(
        clinicData: String? = nil, relayed: Bool = false, arguments: [String] = [],
        hospitalEnvironment: [String: String] = [:], clinicEnvironment: [String: String] = [:],
        shared: [String] = [], prepare: (String) async throws -> Void = { _ in }
    ) async throws -> Network {
        let network = try await Network(
            clinicData: clinicData, relayed: relayed, arguments: arguments + shared,
            environment: hospitalEnvironment, prepare: prepare)
        let link = try await network.invite()
        let joining = try network.join(
            link, data: network.clinicData, arguments: shared, environment: clinicEnvironment)
        try await network.admit()
        network.clinic = try await RunningServer.ready(joining, data: network.clinicData)
        return network
    }

    /// `URL#INVITATION`.
    func invite() async throws -> String {
        let result = try await hospital.run(["network", "invite"])
        guard result.exit == 0 else { throw Problem(description: "\(result)") }
        return result.stdout.trimmingCharacters(in: .whitespacesAndNewlines)
    }

    /// Starts a node that joins, and does not wait.
    func join(
        _ link: String, data: String, name: String = "Clinic", arguments: [String] = [],
        environment: [String: String] = [:]
    ) throws -> ChildProcess {
        try RunningServer.spawn(
            data, arguments: ["--member", name, "--join", link] + arguments,
            environment: environment)
    }

    /// Starts the node of a further member, which other members' nodes reach.
    func partner(
        _ name: String, arguments: [String] = []
    ) async throws -> (server: RunningServer, url: String) {
        let port = try Network.freePort()
        let data = "\(folder.path)/\(name)"
        let joining = try join(
            try await invite(), data: data, name: name,
            arguments: ["--peer-listen", "127.0.0.1:\(port)"] + arguments)
        try await admit()
        return (try await RunningServer.ready(joining, data: data), "https://127.0.0.1:\(port)")
    }

    /// Admits the first that waits. Where there are two members, both decide.
    func admit() async throws {
        let end = Deadline(seconds: 30)
        while !end.isOver {
            let waiting = try await hospital.run(["network", "requests"])
            if let member = waiting.stdout.split(separator: " ").first {
                let result = try await hospital.run(["network", "admit", String(member), "--yes"])
                guard result.exit == 0 else { throw Problem(description: "\(result)") }
                if clinic != nil { try await approve(Network.proposal(result)) }
                return
            }
            try await Task.sleep(for: .milliseconds(50))
        }
        throw Problem(description: "nobody knocks")
    }

    /// Lets members break the glass, by the votes of the hospital and the clinic.
    func nameCareProviders(_ names: String...) async throws {
        let refused = try await second().run([
            "emergency", "1", "--name", "Ada", "--reason", "other", "--at", "Hospital",
        ])
        guard refused.stderr.contains("care provider") else {
            throw Problem(description: "\(refused)")
        }
        try await approve(
            Network.proposal(hospital.run(["network", "authorities", "care-provider"] + names)))
    }

    /// The id of a proposal, out of what the command said that made it.
    static func proposal(_ result: CommandResult) throws -> String {
        let words = result.stdout.split(separator: " ")
        guard result.exit == 0, words.count > 2, words[0] == "proposal" else {
            throw Problem(description: "no proposal: \(result)")
        }
        return String(words[1].dropLast())
    }

    /// The clinic's administrator stamps a proposal that carries it out, once its node knows of it.
    func approve(_ proposal: String) async throws {
        let clinic = try second()
        try await Network.eventually("the clinic knows the proposal") {
            let known = try await clinic.run(["network", "proposals"])
            return (known.stdout.contains(proposal), "\(known)")
        }
        let approved = try await clinic.run(["network", "approve", proposal])
        guard approved.stdout.contains("carried-out") else {
            throw Problem(description: "\(approved)")
        }
    }

    func second() throws -> RunningServer {
        guard let clinic else { throw Problem(description: "there is no clinic") }
        return clinic
    }

    /// - Parameters:
    ///   - data: another folder with the hospital's data.
    ///   - peerPort: another port for other members' nodes.
    ///   - alone: no other node reaches it.
    func startHospital(
        data: String? = nil, peerPort: Int? = nil, alone: Bool = false
    ) async throws {
        let peers = peerPort.map { ["--peer-listen", "127.0.0.1:\($0)"] } ?? peers
        hospital = try await RunningServer.start(
            data ?? hospitalData, arguments: alone ? [] : peers)
    }

    func startClinic(arguments: [String] = []) async throws {
        clinic = try await RunningServer.start(clinicData, arguments: arguments)
    }

    /// Waits until both are at the same block, both their checkpoints cosigned by two.
    func agree(seconds: Double = 60) async throws {
        let end = Deadline(seconds: seconds)
        var last = ""
        while !end.isOver {
            let here = await Network.head(hospital)
            let there = await Network.head(try second())
            // The log's own signature, and a cosignature of each member.
            let lines = (there["checkpoint"] as? String ?? "").split(separator: "\n")
                .filter { $0.hasPrefix("— cairn/") }
            let hash = here["hash"] as? String
            if hash != nil, hash == there["hash"] as? String, lines.count == 3 { return }
            last = "\(here)\n\(there)"
            try await Task.sleep(for: .milliseconds(100))
        }
        throw Problem(description: "they do not agree: \(last)")
    }

    /// Nothing where it does not answer.
    private static func head(_ server: RunningServer) async -> [String: Any] {
        let answer = try? await server.client().get("/api/v1/ledger/main/head")
        return answer?.object ?? [:]
    }

    /// Stops both in good order and checks their data.
    func stopAndVerify() async throws -> [CommandResult] {
        if let clinic { _ = try await clinic.stop() }
        _ = try await hospital.stop()
        var results: [CommandResult] = []
        for data in [hospitalData, clinicData] where FileManager.default.fileExists(atPath: data) {
            results.append(try await CairnBinary.run(["verify", "--data", data]))
        }
        return results
    }

    /// Asks until the answer is what is waited for; fails with the last one.
    static func eventually(
        _ what: String, seconds: Double = 60, _ ask: () async throws -> (isTrue: Bool, said: String)
    ) async throws {
        let end = Deadline(seconds: seconds)
        // Backs off, since a question may start a process and take the CPU from what it awaits.
        var pause = Duration.milliseconds(50)
        while true {
            let (isTrue, said) = try await ask()
            if isTrue { return }
            guard !end.isOver else { throw Problem(description: "not yet: \(what): \(said)") }
            try await Task.sleep(for: pause)
            pause = min(pause * 1.5, .milliseconds(400))
        }
    }

    /// The first of some ports that nobody listens on, and that no other test has. They are apart
    /// from those that a demo or a benchmark chooses in its own process.
    static func freePort(count: Int = 1) throws -> Int {
        try LoopbackPorts.reserve(count, in: 20_000..<32_000)
    }
}
