import ArgumentParser
import CLIKit
import ClientKit
import LedgerCore

struct NetworkRoleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network role", "Add or retire a custom role, by majority decision.",
        discussion: """
            Grant the role with `cairn person grant`. It has the permissions of the built-in role \
            given with --like. A retired role can no longer be granted; people who have it keep it \
            until `cairn person revoke`.
            """, examples: "midwife --like nurse", "midwife --retire")

    @Argument(help: "The role's name: lower-case letters, digits and hyphens.") var name: String
    @Option(help: "Add the role, with the permissions of this built-in role.") var like: String?
    @Flag(help: "Retire the role.") var retire = false
    @OptionGroup var acting: Acting

    func validate() throws {
        guard retire == (like == nil) else {
            throw ValidationError("specify either --like ROLE or --retire")
        }
        guard Name.isValid(name), Role(rawValue: name) == nil else {
            throw ValidationError("\(name) is a built-in role or is not a valid role name")
        }
        guard let like else { return }
        guard Role.recordAuthors.contains(where: { $0.rawValue == like }) else {
            let all = Role.recordAuthors.map(\.rawValue).joined(separator: ", ")
            throw ValidationError("--like must be one of: \(all)")
        }
    }

    func run() async throws {
        let like = like.flatMap(Role.init(rawValue:))
        try await acting.decide(of: ("members", 4)) { _, _ in Act.role(name, like: like) }
    }
}
