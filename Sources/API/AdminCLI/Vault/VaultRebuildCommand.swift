import ArgumentParser
import CLIKit
import FHIR
import NodeSupport
import RecordStore

/// `cairn vault rebuild`
struct VaultRebuildCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rebuild",
        abstract: "Make a stopped node's lost catalogue anew, from the fragments.",
        discussion: """
            The catalogue says which pack holds which record, and where its fragments lie. Without \
            DIR/catalogue a node does not start; with its keys and enough fragments nothing is \
            lost. This reads all that is stored. It ends with 1 where packs are left that cannot \
            be opened.


            """
                + CommandStatus.discussion(
                    examples: "  cairn vault rebuild --data /var/lib/cairn"))

    @Option(help: "The node's data directory.")
    var data = "./data"

    @OptionGroup package var output: OutputOptions

    init() {}

    func run() async throws {
        let keepers = FragmentClients(hosts: [])
        let outcome: LostCatalogue.Outcome
        do {
            outcome = try await keepers.during {
                try await LostCatalogue(.ofNode(data), peers: keepers.peers).rebuild()
            }
        } catch let error as NodeError {
            let isUsage = [.conflict, .notFound].contains(error.code)
            throw CommandFailure(
                isUsage ? .usage : .checkFailed, error.code.rawValue, error.message,
                hint: error.hint ?? "")
        }
        if output.json {
            Output.json(Self.json(outcome))
        } else {
            for problem in outcome.lost { Output.line("lost: \(TerminalText.escaped(problem))") }
            Output.line("\(Counted.text(outcome.packs, "pack")) in a new catalogue")
        }
        if !outcome.lost.isEmpty { throw QuietExit(status: .checkFailed) }
    }

    private static func json(_ outcome: LostCatalogue.Outcome) -> [UInt8] {
        var writer = JSONWriter()
        writer.beginObject()
        writer.key("packs")
        writer.integer(outcome.packs)
        writer.key("lost")
        writer.beginArray()
        for problem in outcome.lost { writer.string(problem) }
        writer.endArray()
        writer.endObject()
        return writer.bytes
    }
}
