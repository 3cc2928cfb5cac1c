import ArgumentParser
import CLIKit
import CairnClient
import Identity
import LedgerCore

/// `cairn network strike`
struct NetworkStrikeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "strike",
        abstract: "End a member's part in the network: the majority decides, or that member.",
        discussion: """
            Nothing that its people and nodes hand in is taken any more, it has no vote, and what \
            others share with it ends. Its records stay with it, and its history on the ledger. It \
            can join again as a new member. The member that founded the network stays: its node \
            orders for all.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn network strike Clinic
                          cairn network strike 5d0c… --yes
                        """))

    @Argument(help: "The member, by name or id; your own leaves by your word alone.")
    var member: String

    @Flag(help: "Strike it without asking.")
    var yes = false

    @OptionGroup package var acting: Acting

    init() {}

    func run() async throws {
        let (member, yes, acting) = (member, yes, acting)
        try await acting.server.withClient { client, wallet in
            let channel = acting.channel.channel
            let status = try await client.contracts(channel: channel)
            guard status.runs("members", 3) else {
                throw CommandFailure(
                    .refused, "version-not-active", "the ledger does not strike members yet",
                    hint: "`cairn network activate` begins version 3 of the contract members")
            }
            let found = try await MemberLookup.find(member, client, channel)
            let leaves = found.id == wallet.member
            if !yes { try Self.ask(found, leaves: leaves) }
            let (what, about) = ("struck \(found.id)", [("member", "\(found.id)")])
            guard leaves else {
                return try await acting.act(
                    Act.strike(found.id), of: ("members", 3), status, client, wallet, what,
                    about: about)
            }
            guard acting.out == nil, acting.policy == nil else {
                throw CommandFailure.usage(
                    "a member leaves by its own word: nobody else stamps it",
                    hint: "leave --out and --policy out")
            }
            let id = try await client.submit(
                Act.strike(found.id), to: "members", version: 3, wallet, channel: channel)
            acting.output.tell("\(what), transaction \(id)", about + [("transaction", "\(id)")])
        }
    }

    private static func ask(_ member: (id: Identifier, name: String), leaves: Bool) throws {
        let whose = leaves ? "your own member, \(member.name)," : member.name
        Output.error(
            TerminalText.escaped(
                "This ends the part of \(whose) in the network; it can only join anew.")
                + "\nStrike it? [y/N] ")
        guard ["y", "yes"].contains(readLine()?.lowercased() ?? "") else {
            throw CommandFailure(
                .refused, "not-struck", "the member was not struck",
                hint: "nothing has changed; --yes strikes it without asking")
        }
    }
}
