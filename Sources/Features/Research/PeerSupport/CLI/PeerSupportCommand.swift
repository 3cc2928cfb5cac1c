package import CairnKit

extension PeerSupportFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .researchers: [PeerSupportCommand.self]
    ]
}

struct PeerSupportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "peer-support", "Write to patients who have the same condition.",
        discussion: """
            Others see a pseudonym, never your name or your provider. See docs/guides/trials.md.
            """, examples: "join 44054006", "find",
        subcommands: [
            List.command, Join.command, Find.self, Send.self, Read.self, Block.self, Leave.self,
        ])

    private static let someone = "amber-heron-40381275"

    private static func lines(_ own: PeerOverview.Own) -> [String] {
        ["you are \(own.pseudonym) for \(own.condition)"]
            + own.conversations.map {
                "  \($0.pseudonym)" + ($0.blocked ? "  blocked" : $0.unread ? "  new message" : "")
            }
    }

    struct List: RouteCommand {
        static let configuration = CommandConfiguration(
            "peer-support list", "List your pseudonyms, conversations and conditions.",
            examples: "--json")

        func call() throws -> PrintedCall {
            try PeerRoutes.overview.call().printing { overview in
                let all =
                    overview.profiles.flatMap(lines)
                    + overview.conditions.map { "you can join for Condition/\($0.id)  \($0.name)" }
                return all.isEmpty ? ["your record has no coded condition"] : all
            }
        }
    }

    struct Join: RouteCommand {
        static let configuration = CommandConfiguration(
            "peer-support join", "Join for one of your conditions.",
            examples: #"44054006 --about "New to insulin""#)

        @Argument(help: "The Condition's id, code or name.") var condition: String
        @Option(name: .customLong("about"), help: "A line that the others see.")
        var introduction: String?

        func call() throws -> PrintedCall {
            let body = PeerJoining(condition: condition, about: introduction)
            return try PeerRoutes.join.call(body: body).printing(lines)
        }
    }

    struct Find: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "peer-support find", "List others with your condition.", examples: "--json")

        @OptionGroup var own: OwnPseudonym

        func run() async throws {
            try await own.show({ try PeerRoutes.peers.call($0) }) { list in
                let found = list.peers.map { "\($0.pseudonym)  \($0.about)" }
                return (found.isEmpty ? ["nobody found"] : found) + [list.warning].compactMap { $0 }
            }
        }
    }

    struct Send: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "peer-support send", "Send a message.", examples: someone + #" "Hello""#)

        @Argument(help: "The other patient's pseudonym.") var peer: String
        @Argument(help: "Up to 2,000 characters.") var text: String
        @OptionGroup var own: OwnPseudonym

        func run() async throws {
            let body = PeerText(text: text)
            try await own.show({ try PeerRoutes.send.call($0, peer, body: body) }) { _ in ["sent"] }
        }
    }

    struct Read: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "peer-support read", "Read a conversation.", examples: someone)

        @Argument(help: "The other patient's pseudonym.") var peer: String
        @OptionGroup var own: OwnPseudonym

        func run() async throws {
            try await own.show({ try PeerRoutes.read.call($0, peer) }) { conversation in
                let all = conversation.messages.flatMap { message in
                    ["\(message.time)  \(message.from == conversation.peer ? message.from : "you")"]
                        + message.text.split(whereSeparator: \.isNewline).map { "  \($0)" }
                }
                return all + [conversation.state.explanation].compactMap { $0 }
            }
        }
    }

    struct Block: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "peer-support block", "Block somebody, or end a block.", examples: someone)

        @Argument(help: "The other patient's pseudonym.") var peer: String
        @Flag(help: "End the block.") var undo = false
        @OptionGroup var own: OwnPseudonym

        func run() async throws {
            let route = undo ? PeerRoutes.unblock : PeerRoutes.block
            try await own.show({ try route.call($0, peer) }, lines)
        }
    }

    struct Leave: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "peer-support leave", "Delete your pseudonym and the messages that you sent.",
            examples: "--as " + someone)

        @OptionGroup var own: OwnPseudonym

        func run() async throws {
            try await own.show({ try PeerRoutes.leave.call($0) }) { overview in
                ["left"] + [overview.warning].compactMap { $0 }
            }
        }
    }
}

/// The options of a command that acts under one of the patient's pseudonyms.
struct OwnPseudonym: ParsableArguments {
    @Option(name: .customLong("as"), help: "Your pseudonym, if you have several.")
    var pseudonym: String?
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    /// - Parameter call: is given the pseudonym.
    func show<Answer>(_ call: (String) throws -> APICall<Answer>, _ lines: (Answer) -> [String])
        async throws
    {
        try await server.withClient { client, _ in
            try await client.show(call(name(client)), output, lines)
        }
    }

    private func name(_ client: CairnHTTPClient) async throws -> String {
        if let pseudonym { return pseudonym }
        let own = try await client.answer(to: PeerRoutes.overview.call()).profiles
        guard let first = own.first else {
            throw CommandFailure.usage("you have not joined", hint: "run `cairn peer-support join`")
        }
        guard own.count == 1 else {
            throw CommandFailure.usage(
                "you have several pseudonyms",
                hint: "add --as with one of " + own.map(\.pseudonym).joined(separator: ", "))
        }
        return first.pseudonym
    }
}
