import CairnKit

struct EscrowReleaseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "escrow release", "Release this member's key share to a member that lost its keys.",
        discussion: """
            For an administrator of an escrow holder. `cairn escrow recover` shows MEMBER and KEY \
            to the person recovering. Phone them on a number that you know and compare both: \
            anyone with enough shares can read every record of that member. The release is \
            recorded on the ledger, visible to every member.
            """, examples: "5d0c… 91ab…", "5d0c… 91ab… --withdraw")

    @Argument(help: "The id of the member that owns the keys.") var member: String
    @Argument(help: "The recovery key to release the share to.") var key: String
    @Flag(help: "Withdraw the release. This does not recall a share that was already fetched.")
    var withdraw = false
    @Flag(help: "Do not ask for confirmation that the key was compared.") var yes = false
    @OptionGroup var change: PeopleChange

    func validate() throws {
        guard Identifier(hex: member) != nil, Digest(hex: key) != nil else {
            throw ValidationError(
                "the member id must be 32 and the key 64 lower-case hexadecimal digits")
        }
    }

    func run() async throws {
        guard let owner = Identifier(hex: member) else { return }
        if !withdraw, !yes {
            Output.error(
                "Does the person recovering the keys of member \(member) see this key?\n  \(key)\n"
                    + "Release your share? [y/N] ")
            guard ["y", "yes"].contains(readLine()?.lowercased() ?? "") else {
                throw CommandFailure(
                    .refused, "not-released", "the key share was not released",
                    hint: "compare the key first, over a trusted channel")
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
