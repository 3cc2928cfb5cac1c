import CairnKit
import Foundation
import LocalEtcd

/// A member of a ``BenchNetwork``: its `cairn serve` process and its administrator.
struct BenchMember: Sendable {
    let process: LocalProcess
    let directory: DataDirectory
    let address: HTTPURL
    let wallet: Wallet
    /// The administrator's P-256 key, which signs the load.
    let key = SigningKey.p256(P256.Signing.PrivateKey())

    /// Runs `body` with a client that signs as the administrator.
    func withClient<Result: Sendable>(
        _ body: (CairnHTTPClient) async throws -> Result
    ) async throws -> Result {
        try await CairnHTTPClient.with(server: address, credentials: .wallet(wallet), body: body)
    }
}

/// Three members as processes of their own, on `local` ordering or on etcd.
final class BenchNetwork {
    /// The founder is first.
    private(set) var members: [BenchMember] = []
    private var processes: [LocalProcess] = []
    private let folder: String
    private let etcd: LocalEtcd?

    static let memberCount = 3
    /// Starting and joining take about a second; the rest is for a busy machine.
    private static let startLimit = Duration.seconds(60)
    private static let pollMs = 20

    private init(folder: String, etcd: LocalEtcd?) {
        self.folder = folder
        self.etcd = etcd
    }

    /// Founds a network in a new folder, admits the other members, and runs `body`.
    static func with<Result>(
        folder: String, etcd: LocalEtcd?, _ body: (BenchNetwork) async throws -> Result
    ) async throws -> Result {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        let network = BenchNetwork(folder: folder, etcd: etcd)
        // The processes are killed without a clean shutdown, since their data is thrown away.
        defer { for process in network.processes { process.kill() } }
        try await network.add(try network.launch(etcd?.serveArguments ?? []))
        while network.members.count < memberCount { try await network.join() }
        for member in network.members {
            try await member.withClient {
                try await SubmitBench.addKey(member.key, of: member.wallet, $0)
            }
        }
        return try await body(network)
    }

    /// Waits until every node has the blocks that any of them has now: finality needs only two.
    static func settle(_ members: [BenchMember]) async throws {
        func height(_ client: CairnHTTPClient) async throws -> UInt64 {
            try await client.contracts(channel: "main").height
        }
        var highest: UInt64 = 0
        for member in members { highest = max(highest, try await member.withClient(height)) }
        let deadline = ContinuousClock.now + startLimit
        for member in members {
            try await member.withClient { client in
                while try await height(client) < highest {
                    guard ContinuousClock.now < deadline else {
                        throw CommandFailure.failedRun("a node did not reach block \(highest)")
                    }
                    try await Task.sleep(for: .milliseconds(pollMs))
                }
            }
        }
    }

    private func launch(_ options: [String]) throws -> (LocalProcess, DataDirectory) {
        let name = "member\(processes.count + 1)"
        let directory = DataDirectory("\(folder)/\(name)")
        let process = try LocalProcess(
            [
                try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe"),
                "serve", "--data", directory.path, "--member", name, "--listen", "127.0.0.1:0",
                "--peer-listen", "127.0.0.1:\(try LoopbackPorts.free(1)[0])",
            ] + options, environment: ProcessInfo.processInfo.environment,
            log: directory.path + ".out")
        processes.append(process)
        return (process, directory)
    }

    /// Waits until a node accepts requests.
    private func add(_ node: (process: LocalProcess, directory: DataDirectory)) async throws {
        let prefix = "ready "
        let line = try await node.process.line(within: Self.startLimit) { $0.hasPrefix(prefix) }
        guard let line, let address = HTTPURL(base: String(line.dropFirst(prefix.count))) else {
            throw Self.notStarted(node.process)
        }
        let wallet = try WalletFile.read(node.directory.administratorWallet).unlock(passphrase: nil)
        members.append(
            BenchMember(
                process: node.process, directory: node.directory, address: address, wallet: wallet))
    }

    /// The founder invites a new member, and all administrators sign its admission.
    private func join() async throws {
        let founder = members[0]
        let (url, invitation, _) = try await founder.withClient { try await $0.invite() }
        let node = try launch(
            ["--join", "\(url)#\(invitation.text)"] + (etcd?.certificateArguments ?? []))
        let deadline = ContinuousClock.now + Self.startLimit
        try await founder.withClient { client in
            var request: ClientKit.JoinRequest?
            while request == nil, node.0.isRunning, ContinuousClock.now < deadline {
                try await Task.sleep(for: .milliseconds(Self.pollMs))
                request = try await client.joinRequests().first {
                    $0.invitation == "\(invitation.secretDigest)"
                }
            }
            guard let request else { throw Self.notStarted(node.0) }
            var act = CollectedAct(
                StampedIntent.intent(
                    contract: "members", version: 2, command: request.command, channel: "main",
                    wallet: founder.wallet, nowMs: WallClock.nowMs(), nonce: Fresh.identifier()))
            for member in members { try act.stamp(with: member.wallet) }
            _ = try await client.submit([StampedIntent(act)], channel: "main")
        }
        try await add(node)
    }

    private static func notStarted(_ process: LocalProcess) -> CommandFailure {
        let lines = process.lines
        let said =
            lines.last { $0.hasPrefix("error: ") } ?? lines.last { !$0.isEmpty } ?? "no output"
        return CommandFailure(
            .server, "cannot-start", "a member's node did not start: \(said)",
            hint: "run it again; if it persists, this is a bug in Cairn")
    }
}
