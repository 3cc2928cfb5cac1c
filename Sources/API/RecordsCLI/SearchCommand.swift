import ArgumentParser
import CLIKit
import CairnClient
import FHIR

/// `cairn search 'Type?parameter=value'`
struct SearchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "search",
        abstract: "Search for resources; print one per line, or a Bundle with --json.",
        discussion: """
            A date without a time zone is interpreted as UTC. For a local day, give its start and \
            end with a zone offset; write the plus sign as %2B.

            """
                + CommandStatus.discussion(
                    examples: """
                          cairn search 'Patient?name=Fisher'
                          cairn search --all 'Observation?patient=7f3a&code=http://loinc.org|8480-6'
                          cairn search 'Encounter?date=ge2024-03-03T00:00%2B01:00'
                          cairn search --json 'Patient?_summary=count'
                        """))

    @Argument(help: "The FHIR query, as Type?parameters.")
    var query: String

    @Flag(help: "Fetch all result pages.")
    var all = false

    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func validate() throws {
        let path = query.prefix { $0 != "?" }
        guard !path.isEmpty else {
            throw ValidationError("the resource type is missing; write 'Type?parameters'")
        }
        guard case .search = Interaction(method: .get, path: String(path)) else {
            throw ValidationError("\(path) is not a valid resource type; write 'Type?parameters'")
        }
    }

    func run() async throws {
        let (query, all, asJSON) = (query, all, output.json)
        try await server.withClient { client, _ in
            var target: String? = "/fhir/\(query)"
            var pages = SearchPages(isBundle: asJSON)
            while let page = target {
                let response = try await client.send(
                    ClientRequest(
                        .get, RequestTarget.encoded(page),
                        headers: [("Accept", "application/fhir+json")]))
                let root = try JSONDocument(parsing: response.body).root
                pages.add(root)
                guard !Output.isUnread else { return }
                let next = SearchPages.next(root, prefix: client.server.prefix)
                target = all && next != page ? next : nil
            }
            pages.end(isWhole: all)
        }
    }
}
