import ArgumentParser
import CLIKit
import FHIR

/// `cairn person list`
struct PersonListCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "person list", "List people with their roles and attributes.", examples: "--json")

    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    func run() async throws {
        try await server.list("people", at: "/api/v1/people", output, nothing: "nobody") { person in
            let roles = person["roles"]?.elements.compactMap(\.string) ?? []
            let attributes = (person["attributes"]?.elements.map { $0 } ?? []).map {
                "\($0["attribute"]?.string ?? "?") (\($0["memberName"]?.string ?? "?"))"
            }
            let words = (roles + attributes).joined(separator: ", ")
            let keys = person.items("keys")
            let valid = keys.count { !($0["revoked"]?.bool ?? false) }
            return "\(person["id"]?.string ?? "?")  \(words)  " + Counted.text(valid, "key")
        }
    }
}

/// `cairn person show PERSON`
struct PersonShowCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "person show", "Show a person's member, roles, attributes and keys.", examples: "me",
        "5d0c…")

    @Argument(help: "The person's id, or `me`.")
    var person = "me"

    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    func validate() throws {
        if person != "me" { _ = try PeopleChange.person(person) }
    }

    func run() async throws {
        try await server.show("/api/v1/people/\(person)", output)
    }
}
