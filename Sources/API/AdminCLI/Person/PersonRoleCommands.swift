import ArgumentParser
import CLIKit
import ClientKit
import Contracts
import LedgerCore

struct PersonGrantCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "person grant", "Grant a person a role or an attribute.",
        discussion: """
            Roles are granted by the person's own member. So are attributes, unless the network \
            has designated authorities for them; see `cairn network authorities`.
            """, examples: "nurse 5d0c…", "specialty=cardiology 5d0c…")

    @OptionGroup var target: PersonRole
    @OptionGroup var change: PeopleChange

    func run() async throws {
        let person = try PeopleChange.person(target.person)
        guard let attribute = target.attribute else {
            return try await change.submit(.grantRole(person: person, role: target.role))
        }
        try await change.vouch(
            .grantAttribute(person: person, name: attribute.name, value: attribute.value),
            for: attribute.name)
    }
}

struct PersonRevokeCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "person revoke", "Revoke a person's role or attribute.", examples: "nurse 5d0c…",
        "specialty=cardiology 5d0c…")

    @OptionGroup var target: PersonRole
    @OptionGroup var change: PeopleChange

    func run() async throws {
        let person = try PeopleChange.person(target.person)
        guard let attribute = target.attribute else {
            return try await change.submit(.revokeRole(person: person, role: target.role))
        }
        try await change.vouch(
            .revokeAttribute(person: person, name: attribute.name, value: attribute.value),
            for: attribute.name)
    }
}

/// A role or an attribute, and a person, on the command line.
struct PersonRole: ParsableArguments {
    @Argument(help: "The role, for example practitioner, or an attribute, NAME=VALUE.")
    var role: String
    @Argument(help: "The person's id.") var person: String

    func validate() throws {
        _ = try PeopleChange.person(person)
        guard Name.isValid(role) || attribute != nil else {
            throw ValidationError(
                """
                a role, and each part of a NAME=VALUE attribute, must consist of lower-case \
                letters, digits and hyphens
                """)
        }
    }

    /// `nil` where it is a role.
    var attribute: Attribute? {
        let parts = role.split(separator: "=", omittingEmptySubsequences: false).map(String.init)
        return parts.count == 2 ? Attribute(name: parts[0], value: parts[1]) : nil
    }
}
