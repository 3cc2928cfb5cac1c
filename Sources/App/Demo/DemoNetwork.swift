import CairnKit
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
    private let clinicLink: DemoLink?

    /// How often the members are checked once the demo is ready.
    private static let watchMs = 200
    /// How often a joining member is checked.
    private static let pollMs = 25

    /// Creates the data folder if it is missing.
    init(_ layout: DemoLayout) throws {
        self.layout = layout
        clinicLink = layout.members.contains(.clinic) ? try DemoLink(layout) : nil
        do {
            try FileManager.default.createDirectory(
                atPath: layout.browserWallets, withIntermediateDirectories: true)
        } catch {
            throw CommandFailure.usage(
                "cannot create \(layout.people)", hint: "name a writable folder with --data")
        }
    }

    var processes: [(member: DemoMember, id: Int, arguments: [String])] {
        nodes.map { ($0.member, $0.process.id, arguments($0.member)) }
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
    ///
    /// - Parameter founderIsReady: Called as soon as the first one does.
    func start(founderIsReady: () throws -> Void = {}) async throws {
        if layout.usesEtcd { try await startEtcd() }
        if let port = layout.connectorPorts?.mllp {
            let json = #"{"interfaces": {"laboratory": {"listen": "127.0.0.1:\#(port)"}}}"#
            try Data(json.utf8).write(to: URL(filePath: layout.hospitalConfiguration))
        }
        try await waitUntilReady(try launch(layout.founder, arguments(layout.founder)))
        try founderIsReady()
        let governance = DemoGovernance(layout: layout)
        let others = layout.members.dropFirst()
        let newcomers = others.filter {
            !FileManager.default.fileExists(atPath: layout.genesis($0))
        }
        for member in others where !newcomers.contains(member) {
            try launch(member, arguments(member))
        }
        if !newcomers.isEmpty {
            for node in nodes { try await waitUntilReady(node.process) }
            // A network from an earlier release has no kinds to invite them as.
            try await governance.activateContracts()
        }
        var applicants: [(member: DemoMember, node: DemoProcess)] = []
        for member in newcomers {
            let link = try await governance.invite(
                member, through: clinicLink?.address(for: member))
            applicants.append((member, try launch(member, arguments(member, joining: link))))
        }
        for (member, node) in applicants { try await admit(member, node, governance) }
        for node in nodes { try await waitUntilReady(node.process) }
        try clinicLink?.offer()
    }

    private func startEtcd() async throws {
        do {
            etcd = try LocalEtcd(folder: layout.etcd)
            try await etcd?.start()
        } catch let error as LocalProcessError {
            throw CommandFailure(starting: error)
        }
    }

    @discardableResult
    private func launch(_ member: DemoMember, _ arguments: [String]) throws -> DemoProcess {
        let process = try DemoProcess(arguments, log: layout.log(member))
        nodes.append((member, process))
        return process
    }

    /// The arguments that start a member's node.
    ///
    /// - Parameter link: The invitation, at a member's first start.
    private func arguments(_ member: DemoMember, joining link: String? = nil) -> [String] {
        var arguments = [
            "serve", "--data", layout.data(member), "--listen", layout.address(member),
            "--member", member.name,
            // Its patients are fictional, and nobody who tries it would wait for a week.
            "--erasure-delay", "0",
        ]
        arguments += layout.peerAddress(member).map { ["--peer-listen", $0] } ?? []
        if member == layout.founder, let port = layout.connectorPorts?.dicom {
            arguments += ["--dicom-listen", "127.0.0.1:\(port)"]
            arguments += ["--config", layout.hospitalConfiguration]
        }
        if member == layout.founder {
            arguments += ["--backup-to", layout.data(member) + "-backup"]
            return arguments + ["--kind", member.admittedAs.rawValue, "--sample"]
                + (etcd?.serveArguments ?? [])
        }
        if let link { arguments += ["--join", link] }
        if let etcd {
            return arguments + (link == nil ? etcd.serveArguments : etcd.certificateArguments)
        }
        // The hospital's port may differ from the previous run.
        let leader = clinicLink?.address(for: member) ?? layout.peerAddress(layout.founder)
        guard link == nil, let leader else { return arguments }
        return arguments + ["--leader", "https://\(leader)"]
    }

    private func waitUntilReady(_ node: DemoProcess) async throws {
        _ = try await node.waitForLine { $0.hasPrefix("ready ") }
    }

    private func admit(
        _ member: DemoMember, _ node: DemoProcess, _ governance: DemoGovernance
    ) async throws {
        do {
            // A node that has exited reports its own error afterwards.
            while node.isRunning, try await !governance.admit(member) {
                try await Task.sleep(for: .milliseconds(Self.pollMs))
            }
        } catch {
            try Task.checkCancellation()
            throw CommandFailure(
                .server, "cannot-start",
                "cannot admit \(member.name): \(CommandFailure(error).message)",
                hint: "start over in a new folder (--data), or keep this network with --basic")
        }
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
            clinicLink?.follow()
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
        for node in nodes.dropFirst() { node.process.terminate() }
        for node in nodes.reversed() { node.process.stop() }
        etcd?.stop()
    }
}
