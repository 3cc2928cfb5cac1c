import ArgumentParser
import CLIKit
import ClientKit
import Contracts
import FHIR
import LedgerCore

struct NetworkOrderingCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "network ordering",
        "Show what orders transactions, move ordering to etcd, or replace the orderer.",
        examples: "", "etcd --endpoints https://etcd.example.org:2379",
        subcommands: [
            OrderingShowCommand.self, OrderingEtcdCommand.self, OrderingReplaceCommand.self,
            OrderingApproveCommand.self,
        ],
        defaultSubcommand: OrderingShowCommand.self)
}

struct OrderingShowCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network ordering show",
        "Show what orders transactions, since which block, and who makes blocks final.",
        examples: "--json")

    @OptionGroup var channel: ChannelOptions
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        try await server.withClient { client, _ in
            let rules = try await client.ordering(channel: channel.channel)
            guard !output.json else { return Output.json(Self.json(rules)) }
            func names(_ ids: [Identifier]) async throws -> String {
                let roll = try await client.contracts(channel: channel.channel).roll
                let names = roll.filter { ids.contains($0.id) }.map(\.name)
                return TerminalText.escaped(names.sorted().joined(separator: ", "))
            }
            var what = rules.endpoints.isEmpty ? "local (the founder's node)" : "etcd"
            if let orderer = rules.orderer, rules.since > 0 {
                what = "local (the node of \(try await names([orderer])))"
            }
            Output.line("ordering   \(what), since block \(rules.since)")
            if !rules.endpoints.isEmpty {
                Output.line(
                    TerminalText.escaped("endpoints  \(rules.endpoints.joined(separator: ","))"))
            }
            let count = rules.validatorCount
            let share = "\(rules.quorum.required(of: count)) of \(count)"
            guard count < rules.members else {
                return Output.line("quorum     \(rules.quorum.name), \(share) members")
            }
            Output.line("quorum     \(rules.quorum.name), \(share) validators")
            Output.line("validators \(try await names(rules.validators))")
        }
    }

    private static func json(_ rules: OrderingRules) -> [UInt8] {
        JSONObject.report([
            "ordering": rules.endpoints.isEmpty ? "local" : "etcd", "since": rules.since,
            "endpoints": rules.endpoints, "quorum": rules.quorum.name,
            "required": rules.quorum.required(of: rules.validatorCount), "members": rules.members,
            "validators": rules.validators.map(\.description),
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
        "Set the finality quorum of two or three members, by majority decision.",
        discussion: """
            With two-thirds, all of them must cosign a block to make it final, so that a lying \
            orderer cannot make two histories final. From four members on, the quorum is always \
            two thirds of the validators; see `cairn network validators`.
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
            let rules = try await client.ordering(channel: acting.channel.channel)
            guard rules.quorum != quorum else {
                throw CommandFailure.unchanged("the quorum is already \(quorum.name)")
            }
            guard
                rules.members < Validators.seats.lowerBound
                    || !status.runs("members", Validators.membersVersion)
            else {
                throw CommandFailure(
                    .refused, "quorum-fixed", "from four members on, the quorum is two thirds",
                    hint: "`cairn network validators` chooses the members that cosign")
            }
            return Act.setQuorum(quorum)
        }
    }
}

struct NetworkValidatorsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network validators",
        "Name the members whose cosignatures make a block final, by majority decision.",
        discussion: """
            More than two thirds of the validators must cosign: three of four, or five of seven. \
            Choose independent members whose nodes are always on, and no hosted guests. The \
            present validators cosign the change before it takes effect. \
            `cairn network ordering` shows them.
            """, examples: "Hospital Clinic Pharmacy Insurer")

    @Argument(help: "Four to seven members, by name or id.") var members: [String]
    @OptionGroup var acting: Acting

    func run() async throws {
        let version = Validators.membersVersion
        try await acting.decide(of: ("members", version), "named the validators") {
            status, client in
            try status.requireConsensusCommands(version)
            var named = Set<Identifier>()
            for member in members {
                named.insert(try await MemberLookup.find(member, client, acting.channel.channel).id)
            }
            guard Validators.seats.contains(named.count) else {
                throw CommandFailure.usage(
                    "expected four to seven different members, not \(named.count)",
                    hint: "four validators tolerate one that fails, and seven tolerate two")
            }
            let seated = try await client.ordering(channel: acting.channel.channel).validators
            guard named != Set(seated) else {
                throw CommandFailure.unchanged("these members are the validators already")
            }
            return Act.nameValidators(Array(named))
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
    func requireConsensusCommands(_ version: UInt32 = Consensus.membersVersion) throws {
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
