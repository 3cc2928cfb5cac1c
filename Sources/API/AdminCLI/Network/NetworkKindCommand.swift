import ArgumentParser
import CLIKit
import ClientKit
import Contracts
import LedgerCore

struct NetworkKindCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network kind", "Set what kind of organisation a member is, by majority decision.",
        discussion: """
            Hospitals and practices are care providers, and only insurers take claims. The \
            member's people keep their roles.
            """, examples: "Clinic practice")

    @Argument(help: "The member, by name or id.") var member: String
    @Argument(help: "Its kind from now on.") var kind: MemberKind
    @OptionGroup var acting: Acting

    func validate() throws {
        guard kind != .unspecified else {
            let all = MemberKind.allValueStrings.joined(separator: ", ")
            throw ValidationError("the kind must be one of: \(all)")
        }
    }

    func run() async throws {
        try await acting.decide(of: ("members", MemberKind.membersVersion)) { _, client in
            let found = try await MemberLookup.find(member, client, acting.channel.channel)
            return Act.setKind(kind, of: found.id)
        }
    }
}
