import CairnKit
import ChannelsContract
import LocalEtcd
import ProgramsContract

/// Two of three members call the program of ``ProgramBench``: on `main`, on one private channel,
/// and on four. The third member sends nothing, and is in none of the channels.
struct ChannelsBench {
    /// The length of each load.
    let seconds: Int

    private static let channels = ["one", "two", "three", "four"]
    /// Twenty requests for each member and channel, however slow the warm-up was.
    private static let countMin = 8_000
    /// A channel opens in about a second; the rest is for a busy machine.
    private static let openLimit = Duration.seconds(60)

    func run(folder: BenchFolder) async throws -> BenchResult {
        try await BenchNetwork.with(folder: folder.path + "/members", etcd: nil) { network in
            let members = network.members
            let pair = Array(members.prefix(2))
            for (place, channel) in Self.channels.enumerated() {
                // The member that proposes a channel orders it, so the two members take turns.
                try await create(channel, of: place % 2 == 0 ? pair : pair.reversed())
            }
            let all = ["main"] + Self.channels
            for channel in all { try await deploy(on: channel, by: pair) }
            var bench = ConsortiumBench(seconds: seconds, batch: ConsortiumBench.batchUsual)
            bench.channels = all
            bench.item = Self.call
            let count = max(bench.needed(after: try await bench.warmUp(pair)), Self.countMin)
            var loads: [ConsortiumBench.Load] = []
            // `main` is measured last, or the third member's work on it would slow the channels'
            // runs.
            for channels in [[Self.channels[0]], Self.channels, ["main"]] {
                try await BenchNetwork.settle(members)
                bench.channels = channels
                loads.append(try await bench.saturate(members, to: pair, count: count, etcd: nil))
            }
            return BenchResult(
                name: "channels", loads[1].outcome.final, unit: "calls/s", bound: loads[0].rate,
                boundName: "one channel instead of four", fsyncP99Ms: folder.fsyncP99(),
                details: Self.details(one: loads[0], four: loads[1], main: loads[2]))
        }
    }

    private static func details(
        one: ConsortiumBench.Load, four: ConsortiumBench.Load, main: ConsortiumBench.Load
    ) -> [BenchResult.Detail] {
        let missed = Double([one, four, main].map(\.outcome.missed).reduce(0, +))
        var details: [BenchResult.Detail] = [
            .init(name: "main_rate", words: "on main:", value: main.rate, unit: "calls/s"),
            .init(
                name: "missed", words: "failed or not final:", value: missed, unit: "calls"),
        ]
        let costs: [(String, String, String, (ConsortiumUsage.Node) -> Double)] = [
            ("cpu_us", "CPU time", "µs", \.microseconds),
            ("chain_bytes", "chains", "bytes", \.chainBytes),
            ("written_bytes", "disk writes", "bytes", \.writtenBytes),
        ]
        for (name, words, unit, cost) in costs {
            for (place, load) in [("main", main), ("channels", four)] {
                details.append(
                    .init(
                        name: "\(place)_\(name)",
                        words: "third member's \(words), calls on \(place):",
                        value: load.each { cost($0.nodes[2]) }, unit: "\(unit) per call"))
            }
        }
        return details
    }

    private func create(_ channel: String, of pair: [BenchMember]) async throws {
        let command = ChannelCommand.create(channel, members: pair.compactMap(\.wallet.member))
        for member in pair {
            _ = try await member.withClient {
                try await $0.submit(
                    command, to: Contracts.Name.channels.rawValue, member.wallet, channel: "main")
            }
        }
    }

    /// Each member's upload is repeated until its node has opened the channel.
    private func deploy(on channel: String, by pair: [BenchMember]) async throws {
        let code = ProgramBench.counter
        let deadline = ContinuousClock.now + Self.openLimit
        func submit(_ command: ProgramCommand, by signers: [BenchMember]) async throws {
            var act = CollectedAct(Self.intent(command, signers[0].wallet, channel))
            for signer in signers { try act.stamp(with: signer.wallet) }
            _ = try await signers[0].withClient {
                try await $0.submit([StampedIntent(act)], channel: channel)
            }
        }
        for member in pair {
            while true {
                do {
                    try await submit(.upload(code: code), by: [member])
                    break
                } catch is ClientError where channel != "main" && ContinuousClock.now < deadline {
                    try await Task.sleep(for: .milliseconds(100))
                }
            }
        }
        try await submit(.deploy(name: "counter", version: 1, code: .sha256(code)), by: pair)
    }

    private static func intent(_ command: ProgramCommand, _ wallet: Wallet, _ channel: String)
        -> Intent
    {
        StampedIntent.intent(
            contract: Contracts.Name.programs.rawValue, command: command.bytes, channel: channel,
            wallet: wallet, nowMs: WallClock.nowMs(), lastsMs: CollectedAct.lastsMs,
            nonce: Fresh.identifier())
    }

    private static func call(by member: BenchMember, on channel: String) throws -> WireSubmitItem {
        let call = ProgramCommand.call(
            name: "counter", method: "add", input: Fresh.identifier().bytes)
        return try SubmitBench.signed(intent(call, member.wallet, channel).bytes, with: member.key)
    }
}
