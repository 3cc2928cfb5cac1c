package import ArgumentParser
package import LedgerCore

/// The options of a command that signs a transaction and submits it to a node.
package struct SigningOptions: ParsableArguments {
    @OptionGroup var ledger: ChannelOptions
    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    package init() {}

    package var channel: String { ledger.channel }
}

/// Checks of arguments that go into a transaction.
package enum LedgerArgument {
    /// The id of a ledger entry, such as a share or an erasure.
    package static func id(_ text: String) throws -> Digest {
        guard let id = Digest(hex: text) else {
            throw ValidationError("the id must be 64 lower-case hexadecimal digits")
        }
        return id
    }

    /// Refuses a reason code that the ledger would refuse, if one is given.
    package static func checkReason(_ reason: String?) throws {
        guard let reason, !Name.isValid(reason) else { return }
        throw ValidationError("the reason must be lower-case letters, digits and hyphens")
    }
}
