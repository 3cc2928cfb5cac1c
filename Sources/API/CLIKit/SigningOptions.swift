package import ArgumentParser
package import Contracts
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

    /// The help of an option that takes a reason.
    package static func reasonHelp(_ list: ReasonCodes) -> ArgumentHelp {
        ArgumentHelp("The reason, which every member can read: \(list.text).")
    }

    /// Refuses a reason that the node would refuse, if one is given.
    package static func checkReason(_ reason: String?, among list: ReasonCodes) throws {
        guard let reason, !list.codes.contains(reason) else { return }
        throw ValidationError("the reason must be one of: \(list.text)")
    }
}
