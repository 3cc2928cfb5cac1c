import ArgumentParser
import CLIKit
import FHIR
import RecordStore

/// `cairn directory`
struct DirectoryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "directory",
        abstract: "Search the directory of members, people and care teams.",
        discussion: """
            Each line begins with a value for `cairn consent give --for`. docs/guides/network.md \
            explains where the entries come from.

            """
                + CommandStatus.discussion(
                    examples: """
                          cairn directory okafor
                          cairn directory cardiology
                        """))

    @Argument(help: "Part of a name, role or attribute. (default: all)")
    var text: String?

    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func run() async throws {
        let (text, asJSON) = (text ?? "", output.json)
        try await server.withClient { client, _ in
            let found = try await client.grantees().filter { TextSearch.finds(text, in: $0.line) }
            guard asJSON else {
                if found.isEmpty { Output.error("no entries found\n") }
                for grantee in found { Output.line(grantee.line) }
                return
            }
            var writer = JSONWriter(capacityBytes: 4_096)
            writer.beginObject()
            writer.key("grantees")
            writer.beginArray()
            for grantee in found {
                writer.beginObject()
                writer.member("for", grantee.text)
                writer.member("id", "\(grantee.id)")
                writer.member("name", grantee.name)
                writer.key("words")
                writer.beginArray()
                for word in grantee.words { writer.string(word) }
                writer.endArray()
                writer.endObject()
            }
            writer.endArray()
            writer.endObject()
            Output.json(writer.bytes)
        }
    }
}
