import ArgumentParser
import CLIKit
import CairnClient
import LedgerCore

/// `cairn approve`
struct ApproveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "approve",
        abstract: "Approve or refuse the release of a file.",
        discussion: """
            `cairn inbox` shows requests that await your decision, and `cairn release list` shows \
            who asked and who has decided. One refusal ends a request. For network proposals, use \
            `cairn network approve`.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn approve 07be…
                          cairn approve 07be… --refuse not-needed
                        """))

    @Argument(help: "The release's id.")
    var id: String

    @Option(
        help: """
            Refuse, with a reason code for the ledger: lower-case letters, digits, hyphens.
            """)
    var refuse: String?

    @OptionGroup var channel: ChannelOptions
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        _ = try ReleaseID.read(id)
        guard refuse.map(Name.isValid) ?? true else {
            throw ValidationError("the reason must be lower-case letters, digits and hyphens")
        }
    }

    func run() async throws {
        let (id, refusal) = (try ReleaseID.read(id), refuse)
        try await server.withClient { client, wallet in
            let known = try await ApproveCommand.find(id, client)
            let verb = refusal == nil ? "approving" : "refusing"
            Output.error(
                TerminalText.escaped("\(verb): \(known.text)") + "\n")
            _ = try await ReleaseContractCommand.answer(
                id, agrees: refusal == nil, reason: refusal ?? "agreed"
            ).submit(client, wallet, channel.channel)
            let standing = try await ApproveCommand.find(id, client).standing.rawValue
            output.tell(
                "release \(id): \(standing)", [("release", "\(id)"), ("standing", standing)])
        }
    }

    private static func find(_ id: Digest, _ client: CairnHTTPClient) async throws -> ListedRelease
    {
        guard let found = try await ReleaseID.find(id, client) else {
            throw CommandFailure(
                .refused, "unknown-release", "no release request \(id) is addressed to you",
                hint: "`cairn release list` shows your release requests")
        }
        return found
    }
}
