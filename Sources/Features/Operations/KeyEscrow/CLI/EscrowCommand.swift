import Backup
package import CairnKit

/// `cairn escrow`
struct EscrowCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "escrow",
        abstract: "Escrow this member's keys with other members, and recover them.",
        discussion: """
            Each holder's node stores the encrypted keys and one share of the secret that decrypts \
            them. A threshold of holders can recover the keys; fewer cannot. `cairn backup \
            --escrow` copies the data. See docs/operations/backup.md.

            """,
        examples: """
              cairn escrow set --holder https://a --holder https://b --holder https://c
              cairn escrow status
              cairn escrow recover --from ../backup --data ./data
              cairn escrow release 5d0c… 91ab…
              cairn escrow offline-key create --out safe.key --public offline.pub
            """,
        subcommands: [
            EscrowSetCommand.self, EscrowStatusCommand.self, EscrowEndCommand.self,
            EscrowRecoverCommand.self, EscrowReleaseCommand.self, OfflineKeyCommand.self,
        ])
}

struct EscrowSetCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "escrow set", "Set the nodes that hold this member's keys in escrow.",
        discussion: """
            Run this on the node's machine, as the node's user, while the node is running. Use the \
            peer addresses of the other members' nodes (--peer-listen). The ordering node also \
            needs a backup under an offline key: holders release their shares with a transaction, \
            which is impossible without that node.

            """, examples: "--holder https://a --holder https://b --holder https://c")

    @Option(help: "The node's data directory.") var data = "./data"
    @Option(help: "The number of holders needed to recover the keys: at least 2, and not all.")
    var threshold = 2
    @Option(help: "The https address of another member's node; repeat for each holder.")
    var holder: [String]

    @Flag(
        help:
            "Also store each patient's emergency set, for break-glass access during an outage."
    )
    var emergencySets = false

    @OptionGroup var output: OutputOptions

    func validate() throws {
        for text in holder where HTTPURL(base: text)?.isSecure != true {
            throw ValidationError("\(text) is not a valid https address")
        }
    }

    func run() async throws {
        let files = EscrowFiles(.ofNode(data))
        try files.directory.requirePrimary()
        let holders = holder.compactMap { HTTPURL(base: $0)?.description }
        let state = try CommandFailure.telling {
            try files.wait(
                for: try files.plan(
                    holders, threshold: threshold, emergencySets: emergencySets,
                    nowMs: WallClock.nowMs()))
        }
        EscrowOutput.tell(state, output)
    }
}

struct EscrowStatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "escrow status", "Show the escrow holders and how current their keys are.",
        examples: "--data ./data")

    @Option(help: "The node's data directory.") var data = "./data"
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let files = EscrowFiles(.ofNode(data))
        let (state, sets) = try CommandFailure.telling { (try files.state(), try files.sets()) }
        EscrowOutput.tell(state, sets: sets, output)
    }
}

struct EscrowEndCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "escrow end", "End escrow and have all holders destroy their copies of the keys.",
        examples: "--data ./data")

    @Option(help: "The node's data directory.") var data = "./data"
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let files = EscrowFiles(.ofNode(data))
        try files.directory.requirePrimary()
        let state = try CommandFailure.telling {
            try files.wait(for: try files.plan([], threshold: 0, nowMs: WallClock.nowMs()))
        }
        EscrowOutput.tell(state, output)
    }
}

/// Prints the escrow status of a member's keys, as text or JSON.
enum EscrowOutput {
    /// - Parameter sets: the status of the emergency sets.
    static func tell(
        _ state: WireEscrowState?, sets: WireSetsState? = nil, _ output: OutputOptions
    ) {
        guard output.json else { return (lines(state) + lines(sets)).forEach(Output.line) }
        let holders = (state?.holders ?? []).map {
            JSONObject.report(["url": $0.url, "standing": standing($0), "problem": $0.problem])
        }
        Output.report([
            "createdMs": state?.createdMs ?? UInt64(0), "threshold": Int(state?.threshold ?? 0),
            "problem": state?.problem ?? "", "emergencySetsMs": sets?.asOfMs ?? UInt64(0),
            "holders": holders,
        ])
    }

    private static func lines(_ state: WireEscrowState?) -> [String] {
        guard let state, !state.holders.isEmpty else {
            return [
                "this member's keys are not in escrow" + (state.map { ": \($0.problem)" } ?? "")
            ]
        }
        let first =
            "\(state.settled) of \(state.holders.count) holders have the keys as of "
            + "\(FHIRTime.minute(Int64(clamping: state.createdMs))); \(state.threshold) are needed "
            + "for recovery"
        let problem = state.problem.isEmpty ? [String]() : ["problem: \(state.problem)"]
        return [first] + problem
            + state.holders.map { holder in
                "\(holder.url) \(words(holder))"
                    + (holder.problem.isEmpty ? "" : ": \(holder.problem)")
            }
    }

    private static func lines(_ sets: WireSetsState?) -> [String] {
        guard let sets else { return [] }
        let standing =
            sets.asOfMs == 0
            ? "emergency sets are being uploaded"
            : "emergency sets are stored, as of \(FHIRTime.minute(Int64(clamping: sets.asOfMs)))"
        return [standing + (sets.problem.isEmpty ? "" : ": \(sets.problem)")]
    }

    private static func words(_ holder: WireEscrowHolder) -> String {
        if holder.dropped { return "has yet to destroy its copy" }
        if holder.settled { return "has the keys" }
        return holder.has ? "has the keys, and older ones" : "does not have the newest keys"
    }

    /// For scripts.
    private static func standing(_ holder: WireEscrowHolder) -> String {
        if holder.dropped { return "has-older" }
        if holder.settled { return "has-keys" }
        return holder.has ? "has-both" : "waits"
    }
}

extension KeyEscrowFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .operators: [EscrowCommand.self]
    ]
}
