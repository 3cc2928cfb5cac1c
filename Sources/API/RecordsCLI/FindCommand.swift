import AccessAudit
import ArgumentParser
import CLIKit
import CairnClient
import FHIR
import NodeSupport

/// `cairn find IDENTIFIER`
struct FindCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "find",
        abstract: "Read a patient's records when the node's own index is lost.",
        discussion: """
            For the hours in which a node does not start, or builds its index again. Where \
            DIR/providers.json names another member's node as the holder of a token index, that \
            node finds the patient without learning whom; the records open with the keys in DIR. \
            A FHIR Bundle goes to stdout, once a receipt of it is kept in DIR: the node takes it \
            over, and the patient sees it.

            """
                + CommandStatus.discussion(
                    examples: """
                          cairn find 4711 --data /var/lib/cairn
                          cairn find 4711 --data /var/lib/cairn > patient.json
                        """))

    @Argument(help: "The value of one of the patient's identifiers.")
    var identifier: String

    @Option(help: "The node's data directory.")
    var data = "./data"

    @OptionGroup package var output: OutputOptions

    init() {}

    func run() async throws {
        let keepers = FragmentClients(hosts: [])
        let found: PatientFinder.Found
        do {
            found = try await keepers.during {
                try await PatientFinder(.ofNode(data), peers: keepers.peers)
                    .find(identifier: identifier, nowMs: WallClock.nowMs())
            }
        } catch let error as NodeError {
            let exit: CommandStatus =
                switch error.code {
                case .notFound: .refused
                case .conflict: .usage
                case .unavailable: .server
                default: .checkFailed
                }
            throw CommandFailure(exit, error.code.rawValue, error.message, hint: error.hint ?? "")
        }
        Output.json(PrettyJSON.format(try JSONDocument(parsing: Self.bundle(found)).root))
        Output.error(
            "as of \(FHIRTime.minute(Int64(clamping: found.timeMs))); later records are not in it\n"
        )
        for file in found.files {
            Output.error("not shown, for it is a file: \(TerminalText.escaped(file))\n")
        }
        for problem in found.unopened {
            Output.error("does not open: \(TerminalText.escaped(problem))\n")
        }
        if !found.unopened.isEmpty { throw QuietExit(status: .checkFailed) }
    }

    /// A collection of the resources, as they are.
    private static func bundle(_ found: PatientFinder.Found) -> [UInt8] {
        var bytes = Array(#"{"resourceType":"Bundle","type":"collection","entry":["#.utf8)
        for (index, resource) in found.resources.enumerated() {
            bytes += Array((index == 0 ? "" : ",").utf8) + Array(#"{"resource":"#.utf8)
            bytes += resource.json
            bytes += Array("}".utf8)
        }
        return bytes + Array("]}".utf8)
    }
}
