import CairnKit
import ReleasesContract

struct ApproveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "approve", "Approve or refuse a request for a file or for access.",
        discussion: """
            `cairn release list` shows the requests that await your decision, who asked and who \
            has decided. One refusal ends a request. For network proposals, use \
            `cairn network approve`.
            """, examples: "07be…", "07be… --refuse not-needed")

    @Argument(help: "The release's id.") var id: String

    @Option(
        help:
            "Refuse, with a reason that every member can read: \(ReasonCodes.releaseRefusal.text).")
    var refuse: String?

    @OptionGroup var signing: SigningOptions

    func validate() throws {
        _ = try LedgerArgument.id(id)
        try LedgerArgument.checkReason(refuse, among: .releaseRefusal)
    }

    func run() async throws {
        let id = try LedgerArgument.id(id)
        let refusal = refuse
        try await signing.server.withClient { client, wallet in
            let known = try await ApproveCommand.find(id, client)
            let verb = refusal == nil ? "approving" : "refusing"
            Output.error(TerminalText.escaped("\(verb): \(known.text)") + "\n")
            _ = try await ReleaseContractCommand.answer(
                id, agrees: refusal == nil, reason: refusal ?? "agreed"
            ).submit(client, wallet, signing.channel)
            let standing = try await ApproveCommand.find(id, client).standing.rawValue
            signing.output.tell(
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
