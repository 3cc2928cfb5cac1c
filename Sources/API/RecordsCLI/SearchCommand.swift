import ArgumentParser
import CLIKit
import ClientKit
import FHIR
import LedgerCore

/// `cairn search 'Type?parameter=value'`
struct SearchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "search",
        abstract: "Search for resources; print one per line, or a Bundle with --json.",
        discussion: """
            Resources that _include or _revinclude add are indented below their page's matches. \
            A date without a time is the day as the resource wrote it; a time without a zone is \
            UTC. Write a plus sign as %2B. docs/guides/search.md has the syntax.

            """,
        examples: """
              cairn search 'Patient?name=Fisher'
              cairn search --all 'Observation?patient=7f3a&code=http://loinc.org|8480-6'
              cairn search 'Encounter?date=ge2024-03-03T00:00%2B01:00'
              cairn search 'Encounter?patient.name=Fisher&_include=Encounter:patient'
              cairn search 'Patient/7f3a/*?_sort=-_lastUpdated'
              cairn search '?_type=Condition,Procedure&_content=knee'
              cairn search --json 'Patient?_summary=count'
            """)

    @Argument(help: "The FHIR query: Type?parameters, Patient/ID/Type?parameters or ?parameters.")
    var query: String
    @Flag(help: "Fetch all result pages.") var all = false
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard !query.isEmpty else {
            throw ValidationError("the resource type is missing; write 'Type?parameters'")
        }
        let path = query.prefix { $0 != "?" }
        let parts = path.split(separator: "/", omittingEmptySubsequences: false).map(String.init)
        let isType = FHIRDefinitions.shared.isResourceType
        if path.isEmpty || parts.count == 1 && isType(parts[0]) { return }
        guard isType(parts[0]) else {
            throw ValidationError(
                "\(path) is not a valid resource type; write 'Type?parameters'")
        }
        guard parts.count == 3, ReferenceTarget.isID(parts[1]), parts[2] == "*" || isType(parts[2])
        else {
            throw ValidationError(
                "\(path) is not a search; write 'Type?parameters' or "
                    + "'Patient/ID/Type?parameters', or read one resource with `cairn get`")
        }
    }

    func run() async throws {
        try await server.withClient { client, _ in
            var target: String? = query.hasPrefix("?") ? "/fhir\(query)" : "/fhir/\(query)"
            var pages = SearchPages(isBundle: output.json)
            while let page = target {
                let response = try await client.send(
                    ClientRequest(
                        .get, RequestTarget.encoded(page),
                        headers: [("Accept", "application/fhir+json")]))
                let root = try JSONDocument(parsing: response.body).root
                pages.add(root)
                guard !Output.isUnread else { return }
                let next = RequestTarget.nextPage(of: root, prefix: client.server.path)
                target = all && next != page ? next : nil
            }
            pages.end(isWhole: all)
        }
    }
}
