import ArgumentParser
import CLIKit
import ClientKit
import FHIR
import Identity
import LedgerCore

struct PersonApplicationsCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "person applications",
        "List or revoke the applications that have offline access for a person.",
        discussion: """
            A person grants offline access when authorising an application \
            (docs/guides/applications.md). The person or an administrator can revoke it, with \
            immediate effect.

            """, examples: "", "5d0c… --end 07be…")

    @Argument(help: "The person's id, or `me`.") var person = "me"
    @Option(help: "The id of the grant to revoke, as shown in the list.") var end: String?
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        if person != "me" { _ = try PeopleChange.person(person) }
        if let end, Identifier(hex: end) == nil {
            throw ValidationError("--end must be an id of 32 lower-case hexadecimal digits")
        }
    }

    func run() async throws {
        try await server.withClient { client, wallet in
            let id = person == "me" ? "\(wallet.person)" : person
            let path = "/api/v1/people/\(id)/applications"
            if let end {
                _ = try await client.send(ClientRequest(.delete, "\(path)/\(end)"))
                return output.tell("ended \(end)", [("application", end)])
            }
            try await client.show(.get(path), output, nothing: "none") {
                $0.items("applications").map(PersonApplicationsCommand.line)
            }
        }
    }

    private static func line(_ application: JSONView) -> String {
        let words = ["id", "name", "scope"].map { application[$0]?.string ?? "?" }
        let used = application["usedMs"]?.numberText.flatMap { Int64($0) } ?? 0
        return words.joined(separator: "  ") + "  used \(FHIRTime.minute(used))"
    }
}
