import AccessAudit
import ArgumentParser
import CLIKit
import ClientKit
import FHIR
import NodeSupport

struct FindCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "find", "Read a patient's records when the node's search index is lost.",
        discussion: """
            Use this while a node cannot start or is rebuilding its index. If DIR/providers.json \
            names a peer that stores a token index, the peer looks up the patient without learning \
            their identity, and the records are decrypted with the keys in DIR. A FHIR Bundle is \
            written to stdout after an audit event is saved in DIR. The node later imports that \
            event, so the patient sees the read.

            """, examples: "4711 --data /var/lib/cairn", "4711 --data /var/lib/cairn > patient.json"
    )

    @Argument(help: "The value of one of the patient's identifiers.") var identifier: String
    @Option(help: "The node's data directory.") var data = "./data"
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let keepers = FragmentClients(hosts: [])
        let found: PatientFinder.Found
        do {
            found = try await keepers.during {
                try await PatientFinder(
                    .ofNode(data), contracts: Installation.contracts, peers: keepers.peers
                )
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
            "as of \(FHIRTime.minute(Int64(clamping: found.timeMs))); later records are omitted\n"
        )
        for file in found.files {
            Output.error("file omitted: \(TerminalText.escaped(file))\n")
        }
        for problem in found.unopened {
            Output.error("cannot decrypt: \(TerminalText.escaped(problem))\n")
        }
        if !found.unopened.isEmpty { throw QuietExit(status: .checkFailed) }
    }

    /// A collection of the resources, as they are.
    private static func bundle(_ found: PatientFinder.Found) -> [UInt8] {
        let entries = found.resources.map { JSONObject(["resource": JSONValue.raw($0.json[...])]) }
        return JSONObject.report(["resourceType": "Bundle", "type": "collection", "entry": entries])
            .bytes
    }
}
