import CLIKit
import FoundationEssentials

/// Starts, watches and stops the demo's `cairn serve` processes.
final class DemoNetwork {
    private let layout: DemoLayout
    /// In starting order.
    private var nodes: [(member: DemoMember, process: DemoProcess)] = []

    /// How often the members are checked once the demo is ready.
    private static let watchMs = 200

    /// Creates the data folder if it is missing.
    init(_ layout: DemoLayout) throws {
        self.layout = layout
        do {
            try FileManager.default.createDirectory(
                atPath: layout.people, withIntermediateDirectories: true)
        } catch {
            throw CommandFailure.usage(
                "cannot create \(layout.people)", hint: "name a writable folder with --data")
        }
    }

    var processIDs: [(member: DemoMember, id: Int)] {
        nodes.map { ($0.member, Int($0.process.id)) }
    }

    /// Starts every member and returns when all of them accept requests.
    func start() async throws {
        try await start(.hospital, ["--sample", "--peer-listen", layout.peerAddress])
        if FileManager.default.fileExists(atPath: layout.genesis(.clinic)) {
            // The hospital's port may differ from the previous run.
            try await start(.clinic, ["--leader", "https://\(layout.peerAddress)"])
        } else {
            try await join(.clinic)
        }
    }

    private func start(_ member: DemoMember, _ options: [String]) async throws {
        let process = try DemoProcess(
            [
                "serve", "--data", layout.data(member), "--listen", layout.address(member),
                "--member", member.name,
            ] + options, log: layout.log(member))
        nodes.append((member, process))
        _ = try await process.waitForLine { $0.hasPrefix("ready ") }
    }

    /// Has the hospital invite and admit a new member.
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
        try await start(member, ["--join", link])
        try await invitation.waitForSuccess()
    }

    /// Reports each member that exits and leaves the others running.
    ///
    /// - Throws: `CancellationError`, or ``CommandFailure`` once no member is left.
    func supervise() async throws {
        while !nodes.isEmpty {
            let ended = nodes.filter { !$0.process.isRunning }
            // Ctrl-C reaches the members too. Pausing here lets the cancellation arrive first, so
            // that an orderly shutdown is not reported as a failure.
            try await Task.sleep(for: .milliseconds(Self.watchMs))
            for (member, process) in ended {
                let lines = ["\(member.name) \(process.ending). End of \(layout.log(member)):"]
                for line in lines + process.tail.map({ "  \($0)" }) {
                    Output.error(TerminalText.escaped(line) + "\n")
                }
                nodes.removeAll { $0.member == member }
            }
        }
        throw CommandFailure(
            .server, "members-exited", "every member of the demo has exited",
            hint: "run `cairn demo` again to continue with the same data")
    }

    /// Stops the hospital last, so that the others can still submit their pending transactions.
    func stop() {
        for node in nodes.reversed() { node.process.stop() }
    }
}
