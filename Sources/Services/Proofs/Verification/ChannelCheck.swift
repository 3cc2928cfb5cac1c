import Contracts
import LedgerCore
import LedgerRuntime
import NodeSupport

/// Replays each private channel from its founding on main, and compares it with its last anchor.
struct ChannelCheck {
    let main: Replay

    func run(_ report: inout VerificationReport) async throws {
        let stored = try main.directory.channelNames()
        for name in stored { try await check(name, &report) }
        try main.state.entries(prefix: StateKey.channelPrefix) { _, value in
            let channel = try Wire.entry(WireChannelState.self, from: value)
            guard channel.isFounded, channel.memberIDs.contains(main.identity.member),
                !stored.contains(channel.name)
            else { return }
            report.warn(
                "chain", main.directory.channel(channel.name).path,
                "the channel is not stored here; the node must fetch it from another member")
        }
    }

    private func check(_ name: String, _ report: inout VerificationReport) async throws {
        let directory = main.directory.channel(name)
        guard let founding = try main.state.overlay.founding(of: name),
            let anchor = try main.state.overlay.lastAnchor(of: name)
        else {
            return report.warn(
                "chain", directory.path, "main's chain does not found this channel; not checked")
        }
        var own = VerificationReport()
        var replay = Replay(
            identity: main.identity, directory: directory, contracts: main.contracts, channel: name,
            founding: founding)
        try await replay.run(&own)
        if let size = replay.tip?.log.size, !replay.broken {
            if size < anchor.size {
                own.warn(
                    "chain", directory.chain,
                    "the chain has \(size) leaves, but its anchor on main has \(anchor.size)")
            } else if try replay.state.log(size: anchor.size)?.root != Digest(anchor.root) {
                own.damage("chain", directory.chain, "the chain differs from its anchor on main")
            }
        }
        report.blocks += own.blocks
        report.transactions += own.transactions
        report.findings += own.findings.map {
            .init($0.severity, $0.part, "channel \(name), \($0.place)", $0.reason)
        }
    }
}
