package import ArgumentParser
package import CairnClient
package import Identity
package import LedgerCore

/// What the commands that change people share.
package struct PeopleChange: ParsableArguments {
    @OptionGroup package var channel: ChannelOptions
    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    package init() {}

    /// Signs and submits the command.
    package func submit(_ command: PeopleCommand) async throws {
        try await server.withClient { client, wallet in
            try await hand(in: command, client, wallet)
        }
    }

    /// - Parameters:
    ///   - version: the contract version, if not the command's default.
    ///   - about: extra fields to print.
    package func hand(
        in command: PeopleCommand, _ client: CairnHTTPClient, _ wallet: Wallet,
        version: UInt32? = nil, about: [(String, String)] = []
    ) async throws {
        let id = try await client.submit(
            command.bytes, to: "people", version: version ?? command.version, wallet,
            channel: channel.channel)
        let told = about + [("transaction", "\(id)")]
        output.tell("done, " + told.map { "\($0) \($1)" }.joined(separator: ", "), told)
    }

    package static func person(_ text: String) throws -> Identifier {
        guard let person = Identifier(hex: text) else {
            throw ValidationError("a person id must be 32 lower-case hexadecimal digits")
        }
        return person
    }
}
