package import CairnKit

extension DirectoryFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [DirectoryCommand.self]
    ]
}

struct DirectoryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "directory", "Search the directory of members, people and care teams.",
        discussion: """
            Each line begins with a value for `cairn consent give --for`. docs/guides/network.md \
            explains where the entries come from.

            """, examples: "okafor", "cardiology")

    @Argument(help: "Part of a name, role or attribute. (default: all)") var text: String?
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let text = text ?? ""
        let asJSON = output.json
        try await server.withClient { client, _ in
            let found = try await client.grantees().filter { TextSearch.finds(text, in: $0.line) }
            guard asJSON else {
                if found.isEmpty { Output.error("no entries found\n") }
                for grantee in found { Output.line(grantee.line) }
                return
            }
            let grantees = found.map {
                JSONObject([
                    "for": $0.text, "id": "\($0.id)", "name": JSONValue.keeping($0.name),
                    "words": JSONValue.keeping($0.words),
                ])
            }
            Output.json(JSONObject(["grantees": JSONValue.keeping(grantees)]).bytes)
        }
    }
}
