import ArgumentParser
import CLIKit
import FHIR
import NodeSupport
import RecordStore

struct VaultRebuildCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "vault rebuild", "Rebuild a stopped node's catalogue from the stored fragments.",
        discussion: """
            The catalogue maps records to packs and fragments. A node cannot start without \
            DIR/catalogue, but its keys and enough fragments restore it. This command reads every \
            pack. It exits with 1 if a pack cannot be recovered. It also exits with 1, and writes \
            no catalogue, if unavailable storage backends may hold missing packs.
            """, examples: "--data /var/lib/cairn")

    @Option(help: "The node's data directory.") var data = "./data"
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let keepers = FragmentClients(hosts: [])
        let outcome: LostCatalogue.Outcome
        do {
            outcome = try await keepers.during {
                try await LostCatalogue(
                    .ofNode(data), contracts: Installation.contracts, peers: keepers.peers
                ).rebuild()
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
            for problem in outcome.unlisted {
                Output.line("not listed: \(TerminalText.escaped(problem))")
            }
            for problem in outcome.lost { Output.line("lost: \(TerminalText.escaped(problem))") }
            Output.line("\(Counted.text(outcome.packs, "pack")) in a new catalogue")
        }
        if !outcome.lost.isEmpty { throw QuietExit(status: .checkFailed) }
    }

    private static func json(_ outcome: LostCatalogue.Outcome) -> [UInt8] {
        JSONObject.report([
            "packs": outcome.packs, "lost": outcome.lost, "unlisted": outcome.unlisted,
        ]).bytes
    }
}
