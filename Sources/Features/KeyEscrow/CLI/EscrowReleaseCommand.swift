import ArgumentParser
import CLIKit
import CairnClient
import Identity
import LedgerCore
import NodeSupport

/// `cairn escrow release MEMBER KEY`
struct EscrowReleaseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "release",
        abstract: "Let a member that lost its keys have this member's part of them.",
        discussion: """
            For an administrator of a member that keeps them. MEMBER and KEY are what \
            `cairn escrow recover` shows to whoever recovers. Call them, under a number that you \
            know, and compare: whoever gets enough parts can read every record of that member. It \
            stands on the ledger, for every member to see.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn escrow release 5d0c… 91ab…
                          cairn escrow release 5d0c… 91ab… --withdraw
                        """))

    @Argument(help: "The id of the member whose keys they are.")
    var member: String

    @Argument(help: "The key to which the part goes.")
    var key: String

    @Flag(help: "Take it back. A part that was fetched before is not called back by that.")
    var withdraw = false

    @Flag(help: "Do not ask whether it was compared.")
    var yes = false

    @OptionGroup package var change: PeopleChange

    init() {}

    func validate() throws {
        guard Identifier(hex: member) != nil, Digest(hex: key) != nil else {
            throw ValidationError(
                "a member's id has 32 and a key 64 hexadecimal digits, in lower case")
        }
    }

    func run() async throws {
        let (member, key, change, withdraw) = (member, key, change, withdraw)
        guard let owner = Identifier(hex: member) else { return }
        if !withdraw, !yes {
            Output.error(
                "Does whoever recovers the keys of member \(member) see this key?\n  \(key)\n"
                    + "Let your part go? [y/N] ")
            guard ["y", "yes"].contains(readLine()?.lowercased() ?? "") else {
                throw CommandFailure(
                    .refused, "not-released", "nothing was let go",
                    hint: "compare the key first, over a channel that you know")
            }
        }
        let name = EscrowRelease.attribute(of: owner)
        try await change.server.withClient { client, wallet in
            try await change.hand(
                in: withdraw
                    ? .revokeAttribute(person: wallet.person, name: name, value: key)
                    : .grantAttribute(person: wallet.person, name: name, value: key),
                client, wallet)
        }
    }
}
