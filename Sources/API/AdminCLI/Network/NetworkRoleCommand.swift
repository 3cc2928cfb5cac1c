import ArgumentParser
import CLIKit
import CairnClient
import LedgerCore

/// `cairn network role`
struct NetworkRoleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "role",
        abstract: "Add a role of the network's own, or retire it: the majority decides.",
        discussion: """
            People get it with `cairn person grant`, and with it the permissions of the built-in \
            role that --like names. Nobody gets a retired one any more; who holds it keeps it \
            until `cairn person revoke`.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn network role midwife --like nurse
                          cairn network role midwife --retire
                        """))

    @Argument(help: "The role's name: lower-case letters, digits and hyphens.")
    var name: String

    @Option(help: "Add it, with the permissions of this role.")
    var like: String?

    @Flag(help: "Retire it.")
    var retire = false

    @OptionGroup package var acting: Acting

    init() {}

    func validate() throws {
        guard retire == (like == nil) else { throw ValidationError("say --like ROLE, or --retire") }
        guard Name.isValid(name), Role(rawValue: name) == nil else {
            throw ValidationError("\(name) is built in, or no name of a role")
        }
        guard let like else { return }
        guard Role.recordAuthors.contains(where: { $0.rawValue == like }) else {
            let all = Role.recordAuthors.map(\.rawValue).joined(separator: ", ")
            throw ValidationError("--like is one of: \(all)")
        }
    }

    func run() async throws {
        let (command, acting) = (Act.role(name, like: like.flatMap(Role.init(rawValue:))), acting)
        try await acting.server.withClient { client, wallet in
            let status = try await client.contracts(channel: acting.channel.channel)
            try await acting.act(command, of: ("members", 4), status, client, wallet)
        }
    }
}
