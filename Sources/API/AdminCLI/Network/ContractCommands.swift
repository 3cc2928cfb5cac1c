import ArgumentParser
import CLIKit
import ClientKit
import Contracts
import FHIR
import LedgerCore

struct NetworkContractsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network contracts", "List the ledger's active contract versions and paused contracts.",
        examples: "")

    @OptionGroup var channel: ChannelOptions
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        try await server.withClient { client, _ in
            let status = try await client.contracts(channel: channel.channel)
            guard !output.json else { return Output.json(Self.json(status)) }
            for row in status.contracts {
                let versions =
                    row.oldest == row.newest ? "\(row.newest)" : "\(row.oldest) to \(row.newest)"
                let more = (status.program[row.name] ?? 0) > row.newest
                Output.line(
                    TerminalText.escaped(row.name) + " \(versions)"
                        + (row.isPaused ? ", paused" : "")
                        + (more ? ", the node supports \(status.program[row.name] ?? 0)" : ""))
            }
            let known = Set(status.contracts.map(\.name))
            for (name, version) in status.program.sorted(by: { $0.key < $1.key })
            where !known.contains(name) {
                Output.line(
                    "\(TerminalText.escaped(name)) not active, the node supports \(version)")
            }
            if let pending = status.pending {
                let versions = pending.versions.map { "\($0.name) \($0.version)" }
                Output.line(
                    TerminalText.escaped(
                        "at height \(pending.height): \(versions.joined(separator: ", "))"
                            + " (Cairn \(pending.release)); the head is \(status.height)"))
                let lacked = pending.versions.first { $0.version > status.program[$0.name] ?? 0 }
                if let lacked {
                    Output.line(
                        TerminalText.escaped(
                            "the node lacks \(lacked.name) \(lacked.version) and will halt "
                                + "at that height: install Cairn \(pending.release) first"))
                }
            }
        }
    }

    private static func json(_ status: ContractsStatus) -> [UInt8] {
        let contracts = status.contracts.map {
            JSONObject.report([
                "name": $0.name, "oldest": Int($0.oldest), "newest": Int($0.newest),
                "paused": $0.isPaused,
            ])
        }
        return JSONObject.report([
            "height": status.height, "contracts": contracts,
            "pendingHeight": status.pending?.height,
        ]).bytes
    }
}

struct NetworkActivateCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network activate",
        "Activate contract versions: those specified, or all that the node supports.", examples: "",
        "people=2 --after 100", "--out act.file")

    @Argument(
        help: "CONTRACT=VERSION. (default: all versions the node supports that are not yet active)")
    var versions: [String] = []

    @Option(help: "Blocks from the last signature; an idle ledger adds up to 1,000, one a second.")
    var after: UInt64 = 10
    @Option(help: "The Cairn release that provides these versions. (default: this release)")
    var release: String?

    @Flag(
        help: """
            Allow versions that the node does not support; every node without them halts at the \
            activation height.
            """)
    var unknown = false

    @OptionGroup var acting: Acting

    func validate() throws {
        guard after > 0, after < 1 << 32 else {
            throw ValidationError("--after must be at least 1 and below 2^32")
        }
        for version in versions where Self.parsed(version) == nil {
            throw ValidationError("\(version) is not of the form CONTRACT=VERSION")
        }
    }

    private static func parsed(_ text: String) -> (name: String, version: UInt32)? {
        let parts = text.split(separator: "=", omittingEmptySubsequences: false).map(String.init)
        guard parts.count == 2, Name.isValid(parts[0]), let version = UInt32(parts[1]), version > 0
        else { return nil }
        return (parts[0], version)
    }

    func run() async throws {
        let named = versions.compactMap(Self.parsed)
        let release = release ?? Installation.release
        try await acting.decide { status, client in
            let running = Dictionary(
                status.contracts.map { ($0.name, $0.newest) }, uniquingKeysWith: { a, _ in a })
            let more = status.program.filter { $0.value > running[$0.key] ?? 0 }
                .map { (name: $0.key, version: $0.value) }
            let chosen = named.isEmpty ? more : named
            guard !chosen.isEmpty else {
                throw CommandFailure(
                    .refused, "nothing-to-activate",
                    "all versions that the node supports are already active",
                    hint: "`cairn network contracts` lists them")
            }
            let lacked = chosen.first { $0.version > status.program[$0.name] ?? 0 }
            if let lacked, !unknown {
                throw CommandFailure(
                    .refused, "version-lacked",
                    """
                    the node does not support version \(lacked.version) of \(lacked.name) and \
                    would halt
                    """,
                    hint: "upgrade all members' nodes first")
            }
            try await NodeReleases(client).warn(below: release)
            let isRelative =
                (status.members > 1 || acting.policy != nil)
                && running["members"] ?? 0 >= ContractVersions.relativeVersion
            if status.members > 1, !isRelative {
                Output.error(
                    "warning: all must sign before block \(status.height + after), because version "
                        + "\(ContractVersions.relativeVersion) of members is not active; "
                        + "raise --after if that is too soon\n"
                )
            }
            let height =
                isRelative
                ? ContractVersions.relativeHeight(after: UInt32(after)) : status.height + after
            return Act.activate(chosen, height: height, release: release)
        }
    }
}

struct NetworkCancelCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network cancel", "Cancel the pending contract activation.", examples: "")

    @OptionGroup var acting: Acting

    func run() async throws {
        try await acting.decide { status, _ in
            guard let pending = status.pending else {
                throw CommandFailure(
                    .refused, "nothing-waits", "no activation is pending",
                    hint: "`cairn network contracts` lists the active versions")
            }
            return Act.cancel(height: pending.height)
        }
    }
}

struct NetworkPauseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network pause", "Pause one contract; reads and other contracts are unaffected.",
        examples: "records")

    @Argument(help: "The contract.") var contract: String
    @OptionGroup var acting: Acting

    func run() async throws {
        try await acting.decide { _, _ in Act.pause(contract) }
    }
}

struct NetworkResumeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network resume", "Resume a paused contract.", examples: "records")

    @Argument(help: "The contract.") var contract: String
    @OptionGroup var acting: Acting

    func run() async throws {
        try await acting.decide { _, _ in Act.resume(contract) }
    }
}
