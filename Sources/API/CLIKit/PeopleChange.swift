import LedgerRuntime
import Contracts
package import ArgumentParser
package import ClientKit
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
        var version = version ?? command.version
        // An offline site can send that version later.
        if Revocation(contract: "people", command: command.bytes) != nil,
            try await client.contracts(channel: channel.channel).runs("people", Revocation.version)
        {
            version = Revocation.version
        }
        let intent = try StampedIntent(
            contract: "people", command: command.bytes, channel: channel.channel, wallet: wallet,
            nowMs: await client.stampClock(channel.channel)(), nonce: Fresh.identifier(),
            version: version)
        let receipt = try await client.submit([intent], channel: channel.channel)[0]
        let told = about + [("transaction", "\(intent.id)")]
        output.tell("done, " + told.map { "\($0) \($1)" }.joined(separator: ", "), told, receipt)
    }

    package static func person(_ text: String) throws -> Identifier {
        guard let person = Identifier(hex: text) else {
            throw ValidationError("a person id must be 32 lower-case hexadecimal digits")
        }
        return person
    }
}

extension OutputOptions {
    /// Prints a command's result, and says if the ledger does not have it.
    package func tell(_ line: String, _ fields: [(String, String)], _ receipt: WriteReceipt) {
        guard receipt.isPending else { return tell(line, fields) }
        tell(line, fields + [("ledger", "pending")])
        Output.error("this applies at this site only; other members do not know yet\n")
    }
}
