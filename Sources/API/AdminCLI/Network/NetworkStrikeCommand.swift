import ArgumentParser
import CLIKit
import ClientKit
import Identity
import LedgerCore

struct NetworkStrikeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network strike",
        "Remove a member from the network, by majority decision or at its own request.",
        discussion: """
            It first lists what the removal affects. Transactions from the member's people and \
            nodes are no longer accepted, it loses its vote, and shares to it end. It keeps its \
            records, and its history stays on the ledger. It can rejoin as a new member. The \
            member whose node orders cannot be removed. See docs/guides/leaving.md.
            """, examples: "Clinic", "5d0c… --yes")

    @Argument(help: "The member, by name or id; removing your own member needs no other approval.")
    var member: String
    @Flag(help: "Remove the member without asking.") var yes = false
    @OptionGroup var acting: Acting

    func run() async throws {
        try await acting.server.withClient { client, wallet in
            let channel = acting.channel.channel
            let status = try await client.contracts(channel: channel)
            guard status.runs("members", 3) else {
                throw CommandFailure(
                    .refused, "version-not-active",
                    "this ledger does not support removing members yet",
                    hint: "`cairn network activate` activates version 3 of the members contract")
            }
            let found = try await MemberLookup.find(member, client, channel)
            let leaves = found.id == wallet.member
            try await RemovalEffects.show(of: found.id, client)
            if !yes { try Self.ask(found, leaves: leaves) }
            let what = "removed \(found.id)"
            let about = [("member", "\(found.id)")]
            guard leaves else {
                return try await acting.act(
                    Act.strike(found.id), of: ("members", 3), status, client, wallet, what,
                    about: about)
            }
            guard acting.out == nil, acting.policy == nil else {
                throw CommandFailure.usage(
                    "removing your own member needs no other signatures",
                    hint: "omit --out and --policy")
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
                "This removes \(whose) from the network; it can only rejoin as a new member.")
                + "\nRemove it? [y/N] ")
        guard ["y", "yes"].contains(readLine()?.lowercased() ?? "") else {
            throw CommandFailure(
                .refused, "not-struck", "the member was not removed",
                hint: "nothing has changed; --yes removes it without asking")
        }
    }
}
