import ArgumentParser
import Backup
import CLIKit
import CairnClient
import FHIR
import LedgerCore

/// `cairn escrow`
struct EscrowCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "escrow",
        abstract: "Have other members keep this one's keys, and get them back.",
        discussion: """
            Each of the named members' nodes keeps the sealed keys and a part of what opens them. \
            So many of them together give the keys back, and fewer can do nothing with theirs. \
            `cairn backup --escrow` copies the data. docs/operations/backup.md shows the whole way.

            """
                + CommandStatus.discussion(
                    examples: """
                          cairn escrow set --holder https://a --holder https://b --holder https://c
                          cairn escrow status
                          cairn escrow recover --from ../backup --data ./data
                          cairn escrow release 5d0c… 91ab…
                          cairn escrow offline-key create --out safe.key --public offline.pub
                        """),
        subcommands: [
            EscrowSetCommand.self, EscrowStatusCommand.self, EscrowEndCommand.self,
            EscrowRecoverCommand.self, EscrowReleaseCommand.self, OfflineKeyCommand.self,
        ])
}

/// `cairn escrow set`
struct EscrowSetCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set",
        abstract: "Name the members' nodes that keep this member's keys.",
        discussion: """
            Run it on the node's machine, as the node's user, while the node runs. The addresses \
            are those at which other members' nodes are reached (--peer-listen). The node that \
            orders for the others needs a backup under an offline key as well: holders let keys go \
            by a transaction, and without that node there is none.

            """
                + CommandStatus.discussion(
                    examples: """
                          cairn escrow set --holder https://a --holder https://b --holder https://c
                        """))

    @Option(help: "The node's data directory.")
    var data = "./data"

    @Option(help: "So many holders together give the keys back, 2 or more and not all.")
    var threshold = 2

    @Option(help: "The https address of another member's node; once for each.")
    var holder: [String]

    @Flag(
        help: "They also keep what opens in an emergency while this node is away, of each patient.")
    var emergencySets = false

    @OptionGroup package var output: OutputOptions

    init() {}

    func validate() throws {
        for text in holder where ServerAddress(text)?.scheme != "https" {
            throw ValidationError("\(text) is no https address")
        }
    }

    func run() async throws {
        let files = EscrowFiles(.ofNode(data))
        let holders = holder.compactMap { ServerAddress($0)?.description }
        let state = try CommandFailure.telling {
            try files.wait(
                for: try files.plan(
                    holders, threshold: threshold, emergencySets: emergencySets,
                    nowMs: WallClock.nowMs()))
        }
        EscrowTelling.tell(state, output)
    }
}

/// `cairn escrow status`
struct EscrowStatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show who keeps this member's keys, and since when.",
        discussion: CommandStatus.discussion(examples: "  cairn escrow status --data ./data"))

    @Option(help: "The node's data directory.")
    var data = "./data"

    @OptionGroup package var output: OutputOptions

    init() {}

    func run() async throws {
        let files = EscrowFiles(.ofNode(data))
        let (state, sets) = try CommandFailure.telling { (try files.state(), try files.sets()) }
        EscrowTelling.tell(state, sets: sets, output)
    }
}

/// `cairn escrow end`
struct EscrowEndCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "end", abstract: "Have all holders destroy what they keep of the keys.",
        discussion: CommandStatus.discussion(examples: "  cairn escrow end --data ./data"))

    @Option(help: "The node's data directory.")
    var data = "./data"

    @OptionGroup package var output: OutputOptions

    init() {}

    func run() async throws {
        let files = EscrowFiles(.ofNode(data))
        let state = try CommandFailure.telling {
            try files.wait(for: try files.plan([], threshold: 0, nowMs: WallClock.nowMs()))
        }
        EscrowTelling.tell(state, output)
    }
}

/// How it stands with a member's keys, for a person or a program.
enum EscrowTelling {
    /// - Parameter sets: how it stands with emergency sets.
    static func tell(
        _ state: WireEscrowState?, sets: WireSetsState? = nil, _ output: OutputOptions
    ) {
        guard output.json else { return (lines(state) + lines(sets)).forEach(Output.line) }
        var writer = JSONWriter()
        writer.beginObject()
        writer.key("createdMs")
        writer.integer(Int(clamping: state?.createdMs ?? 0))
        writer.key("threshold")
        writer.integer(Int(state?.threshold ?? 0))
        writer.member("problem", state?.problem ?? "")
        writer.key("emergencySetsMs")
        writer.integer(Int(clamping: sets?.asOfMs ?? 0))
        writer.key("holders")
        writer.beginArray()
        for holder in state?.holders ?? [] {
            writer.beginObject()
            writer.member("url", holder.url)
            writer.member("standing", standing(holder))
            writer.member("problem", holder.problem)
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
        Output.json(writer.bytes)
    }

    private static func lines(_ state: WireEscrowState?) -> [String] {
        guard let state, !state.holders.isEmpty else {
            return [
                "nobody keeps this member's keys" + (state.map { ": \($0.problem)" } ?? "")
            ]
        }
        let first =
            "\(state.settled) of \(state.holders.count) holders have the keys as of "
            + "\(FHIRTime.minute(Int64(clamping: state.createdMs))); \(state.threshold) together "
            + "give them back"
        let problem = state.problem.isEmpty ? [String]() : ["in the way: \(state.problem)"]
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
            ? "emergency sets are on their way"
            : "emergency sets are there, as of \(FHIRTime.minute(Int64(clamping: sets.asOfMs)))"
        return [standing + (sets.problem.isEmpty ? "" : ": \(sets.problem)")]
    }

    private static func words(_ holder: WireEscrowHolder) -> String {
        if holder.dropped { return "is still to destroy what it has" }
        if holder.settled { return "has the keys" }
        return holder.has ? "has the keys, and older ones" : "has not got the newest keys"
    }

    /// For scripts.
    private static func standing(_ holder: WireEscrowHolder) -> String {
        if holder.dropped { return "has-older" }
        if holder.settled { return "has-keys" }
        return holder.has ? "has-both" : "waits"
    }
}
