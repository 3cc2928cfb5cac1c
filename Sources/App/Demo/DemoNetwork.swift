import CLIKit
import FoundationEssentials
import LocalEtcd

/// A running etcd process of the demo.
struct DemoEtcdServer: Equatable {
    let name, url, log: String
    let id: Int
}

extension CommandFailure {
    init(starting error: LocalProcessError) {
        self.init(.server, "cannot-start", error.message, hint: error.hint)
    }
}

/// Starts, watches and stops the demo's `cairn serve` and etcd processes.
final class DemoNetwork {
    private let layout: DemoLayout
    /// In starting order.
    private var nodes: [(member: DemoMember, process: DemoProcess)] = []
    private var etcd: LocalEtcd?

    /// How often the members are checked once the demo is ready.
    private static let watchMs = 200
    /// How often a joining member is checked.
    private static let pollMs = 10
    /// A block reaches a node in milliseconds; this is half a minute or more.
    private static let proposalLooksMax = 150

    /// Creates the data folder if it is missing.
    init(_ layout: DemoLayout) throws {
        self.layout = layout
        do {
            try FileManager.default.createDirectory(
                atPath: layout.browserWallets, withIntermediateDirectories: true)
        } catch {
            throw CommandFailure.usage(
                "cannot create \(layout.people)", hint: "name a writable folder with --data")
        }
    }

    var processIDs: [(member: DemoMember, id: Int)] {
        nodes.map { ($0.member, Int($0.process.id)) }
    }

    var etcdServers: [DemoEtcdServer] {
        guard let etcd else { return [] }
        return etcd.endpoints.enumerated().compactMap { index, url in
            etcd.processID(index).map {
                DemoEtcdServer(name: "etcd \(index + 1)", url: url, log: etcd.log(index), id: $0)
            }
        }
    }

    /// Starts every member and returns when all of them accept requests.
    func start() async throws {
        if layout.usesEtcd { try await startEtcd() }
        try await start(.hospital, ["--sample"] + (etcd?.serveArguments ?? []))
        for member in layout.members.dropFirst() {
            if FileManager.default.fileExists(atPath: layout.genesis(member)) {
                // The hospital's port may differ from the previous run.
                let leader = ["--leader", "https://\(layout.peerAddress(.hospital))"]
                try await start(member, etcd?.serveArguments ?? leader)
            } else {
                try await join(member)
            }
        }
    }

    private func startEtcd() async throws {
        do {
            etcd = try LocalEtcd(folder: layout.etcd)
            try await etcd?.start()
        } catch let error as LocalProcessError {
            throw CommandFailure(starting: error)
        }
    }

    private func start(_ member: DemoMember, _ options: [String]) async throws {
        try await waitUntilReady(try launch(member, options))
    }

    private func launch(_ member: DemoMember, _ options: [String]) throws -> DemoProcess {
        let listens = layout.usesEtcd || member == .hospital
        let process = try DemoProcess(
            [
                "serve", "--data", layout.data(member), "--listen", layout.address(member),
                "--member", member.name,
            ] + (listens ? ["--peer-listen", layout.peerAddress(member)] : []) + options,
            log: layout.log(member))
        nodes.append((member, process))
        return process
    }

    private func waitUntilReady(_ node: DemoProcess) async throws {
        _ = try await node.waitForLine { $0.hasPrefix("ready ") }
    }

    /// Has the hospital invite and admit a new member. A third needs the clinic's approval too.
    private func join(_ member: DemoMember) async throws {
        let log = "\(layout.folder)/invitation.out"
        let invitation = try DemoProcess(
            ["network", "invite", "--wait", "--yes"] + layout.administrator(of: .hospital), log: log
        )
        defer {
            invitation.stop()
            try? FileManager.default.removeItem(atPath: log)
        }
        let link = try await invitation.waitForLine { $0.hasPrefix("https://") && $0.contains("#") }
        let node = try launch(member, ["--join", link] + (etcd?.certificateArguments ?? []))
        while invitation.isRunning, node.isRunning {
            try await Task.sleep(for: .milliseconds(Self.pollMs))
        }
        // A node that has exited reports its own error.
        if !node.isRunning { try await waitUntilReady(node) }
        try await invitation.waitForSuccess()
        if let proposal = invitation.output.firstMatch(of: #/proposal ([0-9a-f]+): /#)?.1 {
            try await approve(String(proposal), at: .clinic)
        }
        try await waitUntilReady(node)
    }

    /// Approves a proposal once it has reached the member's node.
    private func approve(_ proposal: String, at member: DemoMember) async throws {
        let options = layout.administrator(of: member)
        for _ in 0..<Self.proposalLooksMax {
            let known = try await DemoProcess.run(
                ["network", "proposals"] + options, in: layout.folder)
            if known.firstRange(of: proposal) != nil { break }
            try await Task.sleep(for: .milliseconds(Self.watchMs))
        }
        try await DemoProcess.run(["network", "approve", proposal] + options, in: layout.folder)
    }

    /// Reports each process that exits and leaves the others running.
    ///
    /// - Throws: `CancellationError`, or ``CommandFailure`` once no member is left.
    func supervise() async throws {
        var servers = etcdServers
        while !nodes.isEmpty {
            let ended = nodes.filter { !$0.process.isRunning }
            // Ctrl-C reaches the members too. Pausing here lets the cancellation arrive first, so
            // that an orderly shutdown is not reported as a failure.
            try await Task.sleep(for: .milliseconds(Self.watchMs))
            for (member, process) in ended {
                let ending = "\(member.name) \(process.ending)."
                // The report invites a kill, and a log would scroll its next steps away.
                let lines =
                    layout.usesEtcd && process.wasKilled
                    ? [ending]
                    : ["\(ending) End of \(layout.log(member)):"] + process.tail.map { "  \($0)" }
                for line in lines { Output.error(TerminalText.escaped(line) + "\n") }
                nodes.removeAll { $0.member == member }
            }
            let running = etcdServers
            for server in servers where !running.contains(server) {
                let line = "\(server.name) has exited. Its log is \(server.log)"
                Output.error(TerminalText.escaped(line) + "\n")
            }
            servers = running
        }
        throw CommandFailure(
            .server, "members-exited", "every member of the demo has exited",
            hint: "run `cairn demo` again to continue with the same data")
    }

    /// Stops whatever orders last, so that the others can still submit their pending transactions.
    func stop() {
        for node in nodes.reversed() { node.process.stop() }
        etcd?.stop()
    }
}
