import Foundation

/// The command tree as ArgumentParser describes it.
struct HelpDump: Decodable {
    struct Name: Decodable {
        let kind: String
        let name: String
    }

    struct Argument: Decodable {
        let names: [Name]?
    }

    struct Command: Decodable {
        let commandName: String
        let discussion: String?
        let arguments: [Argument]?
        let subcommands: [Command]?

        /// Long flags of this command and all below it, keyed like "wallet new".
        func flagsByCommand(path: [String] = []) -> [String: [String]] {
            let names = (arguments ?? []).flatMap { $0.names ?? [] }
            var flags = [
                path.joined(separator: " "): names.filter { $0.kind == "long" }.map(\.name)
            ]
            for command in subcommands ?? [] {
                flags.merge(command.flagsByCommand(path: path + [command.commandName])) { $0 + $1 }
            }
            return flags
        }
    }

    let command: Command

    /// Asks the program.
    static func root() async throws -> Command {
        let dump = try await CairnBinary.run(["--experimental-dump-help"])
        return try JSONDecoder().decode(Self.self, from: Data(dump.stdout.utf8)).command
    }
}
