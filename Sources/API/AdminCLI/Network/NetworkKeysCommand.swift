import ArgumentParser
import CLIKit
import CairnClient
import FHIR
import LedgerCore

/// `cairn network keys`
struct NetworkKeysCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "keys",
        abstract: "Print the members' checkpoint keys, for `cairn verify --trust`.",
        discussion: """
            Prints one key per line, named after its member's id. Verifying proofs with these keys \
            relies on a majority of these members, not on any server. A node could return false \
            keys, so compare the output of several members' nodes, or confirm each key with its \
            member. Add the line `quorum two-thirds` to the file to require more than two thirds \
            of its keys.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn network keys > members.keys
                          cairn verify --proof patient.proof --trust members.keys
                        """))

    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func run() async throws {
        let asJSON = output.json
        try await server.withClient { client, _ in
            // The log's own key stands among them, and is trusted for nothing.
            let keys = try await client.discover().checkpointKeys.filter {
                (try? NoteKey(text: $0))?.algorithm == .cosignature
            }
            guard asJSON else {
                for key in keys { Output.line(key) }
                return
            }
            var writer = JSONWriter()
            writer.beginArray()
            for key in keys { writer.string(key) }
            writer.endArray()
            Output.json(writer.bytes)
        }
    }
}
