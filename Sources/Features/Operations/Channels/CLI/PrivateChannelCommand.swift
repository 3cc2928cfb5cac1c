package import CairnKit
import ChannelsContract

extension ChannelsFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .members: [PrivateChannelCommand.self]
    ]
}

struct PrivateChannelCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "channel", "Manage ledgers that only some members see.",
        discussion: """
            A change takes effect once an administrator of each member concerned has run the same \
            command. See docs/guides/private-channels.md.

            """, examples: "create trade --member Maker --member Pharmacy", "list",
        subcommands: [
            ChannelCreateCommand.self, ChannelListCommand.command, ChannelAddMemberCommand.self,
            ChannelCloseCommand.self,
        ])
}

/// What the commands that change a channel share.
struct AgreementOptions: ParsableArguments {
    @Argument(help: "The channel's name.") var name: String
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard ChannelRules.isName(name) else {
            throw ValidationError(
                "a channel name has up to 64 lower-case letters, digits and hyphens, and is not "
                    + "main")
        }
    }

    /// Signs and submits a command, and prints where the channel stands.
    func submit(_ command: @escaping @Sendable (PrivateChannelList) throws -> [UInt8]) async throws
    {
        try await server.withClient { client, wallet in
            let call = try PrivateChannelRoutes.list.call()
            let id = try await client.submit(
                command(client.answer(to: call)), to: ChannelRules.name.rawValue, wallet,
                channel: Execution.main)
            let list = try await client.answer(to: call)
            let status = list[name]?.status.rawValue ?? "declined"
            let pending = (list[name]?.pending ?? []).map { "; " + list.words($0) }.joined()
            output.tell(
                "channel \(name): \(status)\(pending)",
                [("channel", name), ("status", status), ("transaction", "\(id)")])
        }
    }
}

extension PrivateChannelList {
    /// The member with this id or exact name.
    func id(of text: String) throws -> Identifier {
        let found = members.filter { "\($0.id)" == text || $0.name == text }
        guard found.count == 1 else {
            throw CommandFailure.usage(
                "\(found.isEmpty ? "no member" : "more than one member") is called \(text)",
                hint: "give one of: "
                    + members.map { "\($0.id) (\($0.name))" }.joined(separator: ", "))
        }
        return found[0].id
    }
}

struct ChannelCreateCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "channel create", "Propose a channel, or agree to a proposed one.",
        examples: "trade --member Maker --member Pharmacy")

    @OptionGroup var agreement: AgreementOptions
    @Option(help: "A member's name or id; repeat it for each. Your own is always included.")
    var member: [String] = []
    @Option(help: "How long an exit from the stopped channel can be challenged.")
    var challengeSeconds = UInt32(ChannelCommand.challengeMsDefault / 1_000)

    private var challengeMs: UInt64 { UInt64(challengeSeconds) * 1_000 }

    func validate() throws {
        guard !member.isEmpty, member.count <= ChannelRules.membersMax else {
            throw ValidationError("give 1 to \(ChannelRules.membersMax) members with --member")
        }
        guard ChannelRules.challengesMs.contains(challengeMs) else {
            throw ValidationError(
                "--challenge-seconds must be 1 to \(ChannelRules.challengesMs.upperBound / 1_000)")
        }
    }

    func run() async throws {
        do {
            try await agreement.submit { [name = agreement.name, member, challengeMs] list in
                let members = try member.map(list.id) + [list.member]
                return ChannelCommand.create(name, members: members, challengeMs: challengeMs)
            }
        } catch let error as ClientError where error.code == RefusalReason.alreadyExists.rawValue {
            throw CommandFailure(
                .refused, error.code, "the network already has a channel \(agreement.name)",
                hint: "choose another name; those of closed channels stay taken")
        }
    }
}

struct ChannelListCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "channel list", "List your member's channels and their pending changes.", examples: "")

    func call() throws -> PrintedCall {
        try PrivateChannelRoutes.list.call().printing { list in
            guard !list.channels.isEmpty else { return ["no private channels"] }
            let rows: [[String]] = list.channels.map { channel in
                [
                    channel.name, channel.status.rawValue,
                    channel.anchoredHeight.map { "block \($0)" } ?? "-",
                    PrivateChannel.period(channel.challengeMs), list.names(channel.members),
                ]
            }
            let pending = list.channels.flatMap { channel in
                (channel.problem.map { ["\(channel.name) is stuck: \($0)"] } ?? [])
                    + channel.pending.map { "\(channel.name): \(list.words($0))" }
            }
            let heading = ["channel", "status", "anchored", "challenge", "members"]
            return TextTable.lines([heading] + rows) + pending
        }
    }
}

struct ChannelAddMemberCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "channel add-member", "Agree to a new member, who will see the channel's whole history.",
        examples: "trade Wholesaler")

    @OptionGroup var agreement: AgreementOptions
    @Argument(help: "The new member's name or id.") var member: String

    func run() async throws {
        try await agreement.submit { [name = agreement.name, member] list in
            ChannelCommand.add(name, member: try list.id(of: member))
        }
    }
}

struct ChannelCloseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "channel close", "Agree to make a channel read-only for good, or decline a proposed one.",
        examples: "trade")

    @OptionGroup var agreement: AgreementOptions

    func run() async throws {
        try await agreement.submit { [name = agreement.name] _ in ChannelCommand.close(name) }
    }
}
