import ArgumentParser
import CLIKit
import ClientKit
import Contracts
import FHIR
import LedgerCore

struct NetworkOrderingCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "network ordering", "Show what orders transactions, or move ordering to etcd.",
        examples: "", "etcd --endpoints https://etcd.example.org:2379",
        subcommands: [OrderingShowCommand.self, OrderingEtcdCommand.self],
        defaultSubcommand: OrderingShowCommand.self)
}

struct OrderingShowCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network ordering show",
        "Show what orders transactions, since which block, and the finality quorum.",
        examples: "--json")

    @OptionGroup var channel: ChannelOptions
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        try await server.withClient { client, _ in
            let rules = try await client.ordering(channel: channel.channel)
            guard !output.json else { return Output.json(Self.json(rules)) }
            let what = rules.endpoints.isEmpty ? "local (the founder's node)" : "etcd"
            Output.line("ordering   \(what), since block \(rules.since)")
            if !rules.endpoints.isEmpty {
                Output.line(
                    TerminalText.escaped("endpoints  \(rules.endpoints.joined(separator: ","))"))
            }
            let required = rules.quorum.required(of: rules.members)
            Output.line("quorum     \(rules.quorum.name), \(required) of \(rules.members) members")
        }
    }

    private static func json(_ rules: OrderingRules) -> [UInt8] {
        JSONObject.report([
            "ordering": rules.endpoints.isEmpty ? "local" : "etcd", "since": rules.since,
            "endpoints": rules.endpoints, "quorum": rules.quorum.name,
            "required": rules.quorum.required(of: rules.members), "members": rules.members,
        ]).bytes
    }
}

struct OrderingEtcdCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network ordering etcd",
        "Move ordering to etcd, or change its endpoints, by majority decision.",
        discussion: """
            etcd orders from the block after the last approval, and there is no way back to local \
            ordering. First start every member's node with --peer-listen and, if etcd uses TLS, \
            with --etcd-ca, --etcd-cert and --etcd-key. This command and `cairn network approve` \
            have your node check the endpoints before you vote.
            """, examples: "--endpoints https://a:2379,https://b:2379")

    @Option(help: ArgumentHelp("The client URLs of one etcd cluster.", valueName: "url[,url…]"))
    var endpoints: String
    @OptionGroup var check: EtcdCheck
    @OptionGroup var acting: Acting

    func run() async throws {
        let urls = try EtcdEndpoints.parse(
            endpoints.split(separator: ",", omittingEmptySubsequences: false).map(String.init))
        let contract = ("members", Consensus.membersVersion)
        try await acting.decide(of: contract, "etcd orders from the next block") { status, client in
            try status.requireConsensusCommands()
            guard try await client.ordering(channel: acting.channel.channel).endpoints != urls
            else { throw CommandFailure.unchanged("etcd already orders at these endpoints") }
            try await check.run(urls, client)
            return Act.useEtcd(urls)
        }
    }
}

struct NetworkQuorumCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network quorum",
        "Set how many members must cosign to make a block final, by majority decision.",
        discussion: """
            With two-thirds, more than two thirds of the members must cosign. A lying ordering \
            service and fewer than a third of the members then cannot make two histories final. \
            With three members or fewer, finality then needs all of them.
            """, examples: "two-thirds")

    @Argument(
        help: "majority or two-thirds.", completion: .list(["majority", "two-thirds"]),
        transform: { name in
            guard let quorum = WireFinalityQuorum(name: name) else {
                throw ValidationError("expected majority or two-thirds")
            }
            return quorum
        })
    var quorum: WireFinalityQuorum

    @OptionGroup var acting: Acting

    func run() async throws {
        let contract = ("members", Consensus.membersVersion)
        try await acting.decide(of: contract, "the quorum is \(quorum.name)") { status, client in
            try status.requireConsensusCommands()
            guard try await client.ordering(channel: acting.channel.channel).quorum != quorum else {
                throw CommandFailure.unchanged("the quorum is already \(quorum.name)")
            }
            return Act.setQuorum(quorum)
        }
    }
}

/// A vote for endpoints that the nodes cannot use would stall the network.
struct EtcdCheck: ParsableArguments {
    @Flag(help: "Vote for etcd endpoints without checking that your node can use them.")
    var skipCheck = false

    func run(_ endpoints: [String], _ client: CairnHTTPClient) async throws {
        if !skipCheck { try await client.checkEtcd(endpoints) }
    }

    /// Checks the endpoints that a proposed intent names, if it names any.
    func run(_ intent: Intent, _ client: CairnHTTPClient) async throws {
        guard intent.contract == Contracts.Name.members.rawValue,
            let command = try? Wire.decode(
                WireMembersCommand.self, from: intent.command, what: "command",
                limitBytes: WireLimit.intentBytes),
            case .useEtcd(let use) = command.command
        else { return }
        try await run(use.endpoints, client)
    }
}

extension ContractsStatus {
    /// Throws, with a hint on which commands to run, unless the ledger supports votes on ordering
    /// and quorum.
    fileprivate func requireConsensusCommands() throws {
        let version = Consensus.membersVersion
        guard !runs("members", version) else { return }
        var hint =
            "upgrade every member's node, run `cairn network activate` (on a busy ledger with "
            + "--after BLOCKS, to leave time for the vote), have a majority run `cairn network "
            + "approve PROPOSAL`, then run this command again"
        if let pending,
            pending.versions.contains(where: { $0.name == "members" && $0.version >= version })
        {
            hint =
                "it becomes active at block \(pending.height) and the newest is \(height); an idle "
                + "ledger adds the last 1,000 blocks, one a second; run this command again "
                + "afterwards, or `cairn network cancel` and activate with a smaller --after"
        }
        throw CommandFailure(
            .refused, "version-not-active",
            "this needs version \(version) of the members contract, which is not active",
            hint: hint)
    }
}

extension CommandFailure {
    fileprivate static func unchanged(_ message: String) -> CommandFailure {
        CommandFailure(
            .refused, "already-exists", message,
            hint: "no change is needed; `cairn network ordering` shows the current settings")
    }
}
