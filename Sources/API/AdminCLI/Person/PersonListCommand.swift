import ArgumentParser
import CLIKit
import FHIR

struct PersonListCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "person list", "List people with their roles and attributes.", examples: "--json")

    func call() throws -> PrintedCall {
        APICall.get("/api/v1/people").printing(nothing: "nobody") {
            $0["people"]?.elements.map(Self.line) ?? []
        }
    }

    private static func line(_ person: JSONView) -> String {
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

struct PersonShowCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "person show", "Show a person's member, roles, attributes and keys.", examples: "me",
        "5d0c…")

    @Argument(help: "The person's id, or `me`.") var person = "me"

    func validate() throws {
        if person != "me" { _ = try PeopleChange.person(person) }
    }

    func call() throws -> PrintedCall { APICall.get("/api/v1/people/\(person)").printingFields() }
}
