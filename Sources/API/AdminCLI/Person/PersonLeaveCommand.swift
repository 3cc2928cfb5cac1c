import ArgumentParser
import CLIKit
import ClientKit
import Contracts
import LedgerCore

struct PersonLeaveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "person leave", "Revoke all of a person's keys, roles and attributes.",
        discussion: """
            Takes effect from the next block, including for existing tokens and sessions. Records \
            the person wrote remain attributed to them. A person who returns must be enrolled \
            again.
            """, examples: "5d0c…")

    @Argument(help: "The person's id.") var person: String
    @Option(help: LedgerArgument.reasonHelp(.leaving))
    var reason = "left"
    @OptionGroup var change: PeopleChange

    func validate() throws {
        _ = try PeopleChange.person(person)
        try LedgerArgument.checkReason(reason, among: .leaving)
    }

    func run() async throws {
        try await change.submit(.leave(person: try PeopleChange.person(person), reason: reason))
    }
}
