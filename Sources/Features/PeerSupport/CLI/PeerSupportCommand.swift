package import ArgumentParser
package import CLIKit
import CairnClient
import FHIR
import FHIRAPI

extension PeerSupportFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .privacy: [PeerSupportCommand.self]
    ]
}

/// `cairn peer-support`
struct PeerSupportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "peer-support", abstract: "Write to patients who have the same condition.",
        discussion: """
            Others see a pseudonym, never your name or your provider. See docs/guides/trials.md.


            """
                + CommandStatus.discussion(
                    examples: "  cairn peer-support join 44054006\n  cairn peer-support find"),
        subcommands: [
            List.self, Join.self, Find.self, Send.self, Read.self, Block.self, Leave.self,
        ])

    private static let someone = "amber-heron-40381275"

    private static func about(_ name: String, _ abstract: String, _ example: String)
        -> CommandConfiguration
    {
        CommandConfiguration(
            commandName: name, abstract: abstract,
            discussion: CommandStatus.discussion(
                examples: "  cairn peer-support \(name) \(example)"))
    }

    private static func lines(_ own: PeerOverview.Own) -> [String] {
        ["you are \(own.pseudonym) for \(own.condition)"]
            + own.conversations.map {
                "  \($0.pseudonym)" + ($0.blocked ? "  blocked" : $0.unread ? "  new message" : "")
            }
    }

    struct List: AsyncParsableCommand {
        static let configuration = about(
            "list", "List your pseudonyms, conversations and conditions.", "--json")

        @OptionGroup var options: PeerOptions

        func run() async throws {
            try await options.send(.get) { (overview: PeerOverview) in
                let all =
                    overview.profiles.flatMap(lines)
                    + overview.conditions.map { "you can join for Condition/\($0.id)  \($0.name)" }
                return all.isEmpty ? ["your record has no coded condition"] : all
            }
        }
    }

    struct Join: AsyncParsableCommand {
        static let configuration = about(
            "join", "Join for one of your conditions.", #"44054006 --about "New to insulin""#)

        @Argument(help: "The Condition's id, code or name.") var condition: String
        @Option(name: .customLong("about"), help: "A line that the others see.")
        var introduction: String?
        @OptionGroup var options: PeerOptions

        func run() async throws {
            let body = JSONObject(["condition": condition, "about": introduction]).bytes
            try await options.send(.post, body: body, lines)
        }
    }

    struct Find: AsyncParsableCommand {
        static let configuration = about("find", "List others with your condition.", "--json")

        @OptionGroup var own: OwnPseudonym

        func run() async throws {
            try await own.send(.get, "/peers") { (list: PeerList) in
                let found = list.peers.map { "\($0.pseudonym)  \($0.about)" }
                return (found.isEmpty ? ["nobody found"] : found) + [list.warning].compactMap { $0 }
            }
        }
    }

    struct Send: AsyncParsableCommand {
        static let configuration = about("send", "Send a message.", someone + #" "Hello""#)

        @Argument(help: "The other patient's pseudonym.") var peer: String
        @Argument(help: "Up to 2,000 characters.") var text: String
        @OptionGroup var own: OwnPseudonym

        func run() async throws {
            try await own.send(.post, path(peer), body: JSONObject(["text": text]).bytes) {
                (_: PeerOverview.Own) in ["sent"]
            }
        }
    }

    struct Read: AsyncParsableCommand {
        static let configuration = about("read", "Read a conversation.", someone)

        @Argument(help: "The other patient's pseudonym.") var peer: String
        @OptionGroup var own: OwnPseudonym

        func run() async throws {
            try await own.send(.get, path(peer)) { (conversation: Conversation) in
                let all = conversation.messages.flatMap { message in
                    ["\(message.time)  \(message.from == conversation.peer ? message.from : "you")"]
                        + message.text.split(whereSeparator: \.isNewline).map { "  \($0)" }
                }
                return all + [conversation.state.explanation].compactMap { $0 }
            }
        }
    }

    struct Block: AsyncParsableCommand {
        static let configuration = about("block", "Block somebody, or end a block.", someone)

        @Argument(help: "The other patient's pseudonym.") var peer: String
        @Flag(help: "End the block.") var undo = false
        @OptionGroup var own: OwnPseudonym

        func run() async throws {
            try await own.send(undo ? .delete : .put, path(peer) + "/block", lines)
        }
    }

    struct Leave: AsyncParsableCommand {
        static let configuration = about(
            "leave", "Delete your pseudonym and the messages that you sent.", "--as " + someone)

        @OptionGroup var own: OwnPseudonym

        func run() async throws {
            try await own.send(.delete, "") { (overview: PeerOverview) in
                ["left"] + [overview.warning].compactMap { $0 }
            }
        }
    }

    private static func path(_ peer: String) -> String { "/peers/" + RequestTarget.segment(peer) }
}
