import ArgumentParser
import CLIKit
import CairnClient
import LedgerCore

/// `cairn person leave PERSON`
struct PersonLeaveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "leave",
        abstract: "End all that a person may do here: keys, roles and attributes.",
        discussion: """
            It counts from the next block on, also for tokens and sessions under way. What they \
            wrote stands, under their name. Somebody who comes back is enrolled anew.


            """ + CommandStatus.discussion(examples: "  cairn person leave 5d0c…"))

    @Argument(help: "The person's id.")
    var person: String

    @Option(help: "A code that stands on the ledger: lower-case letters, digits, hyphens.")
    var reason = "left"

    @OptionGroup package var change: PeopleChange

    init() {}

    func validate() throws {
        _ = try PeopleChange.person(person)
        guard Name.isValid(reason) else {
            throw ValidationError("a reason has lower-case letters, digits and hyphens")
        }
    }

    func run() async throws {
        try await change.submit(.leave(person: try PeopleChange.person(person), reason: reason))
    }
}
