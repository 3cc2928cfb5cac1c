import ArgumentParser
import CLIKit
import ClientKit
import FHIR
import LedgerCore
import NodeSupport

/// `cairn network keys`
struct NetworkKeysCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "keys",
        abstract: "Print the validators' checkpoint keys, for `cairn verify --trust`.",
        discussion: """
            Prints one key per line, named after its member's id. Verifying proofs with these keys \
            relies on a quorum of these members, not on any server. A node could return false \
            keys, so compare the output of several members' nodes, or confirm each key with its \
            member. If the network's quorum is two thirds, the last line is `quorum two-thirds`, \
            which requires more than two thirds of the keys.


            """,
        examples: """
              cairn network keys > members.keys
              cairn verify --proof patient.proof --trust members.keys
            """)

    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        try await server.withClient { client, _ in
            // Drop the log's own key, which verifiers do not trust.
            let keys = try await client.discover().checkpointKeys.filter {
                (try? NoteKey(text: $0))?.algorithm == .cosignature
            }
            guard output.json else {
                for key in keys { Output.line(key) }
                return await Self.printQuorum(client)
            }
            Output.report(list: keys)
        }
    }

    /// Without this line, a prover who omits the vote for two thirds needs only a majority.
    private static func printQuorum(_ client: CairnHTTPClient) async {
        do {
            let quorum = try await client.ordering(channel: NodeIdentity.channel).quorum
            if quorum == .twoThirds { Output.line("quorum \(quorum.name)") }
        } catch {
            Output.error("warning: the node did not report its quorum; a majority is assumed\n")
        }
    }
}
