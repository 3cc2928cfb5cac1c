import ArgumentParser
import CLIKit
import CairnClient
import Contracts
import LedgerCore

/// `cairn duty`
struct DutyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "duty",
        abstract: "Open records that a law demands, such as to report an infection.",
        discussion: """
            It takes the role privacy-officer. The statute stands on the ledger, and whom it is \
            about does not. It stands above what the patient says.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn duty open 41 --statute ifsg-7 --for Office --purpose pubhlth
                          cairn duty list
                          cairn duty end 07be…
                        """),
        subcommands: [DutyOpenCommand.self, DutyListCommand.self, DutyEndCommand.self])
}

/// `cairn duty open`
struct DutyOpenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "open",
        abstract: "Let somebody read a patient's records because a law demands it.",
        discussion: CommandStatus.discussion(
            examples: "  cairn duty open 41 --statute ifsg-7 --for 'Health Office'"))

    @Option(help: "The law, as a code: lower-case letters, digits, hyphens.")
    var statute: String

    @OptionGroup package var terms: ConsentOptions
    @OptionGroup package var channel: ChannelOptions
    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func validate() throws {
        guard Name.isValid(statute) else {
            throw ValidationError("a statute has lower-case letters, digits and hyphens")
        }
        _ = try terms.draft(forbids: false)
    }

    func run() async throws {
        try await terms.carryOut(
            .duty, statute: statute, witness: nil, channel.channel, server, output)
    }
}

/// `cairn duty list`
struct DutyListCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List what laws demand of this member's records.",
        discussion: CommandStatus.discussion(examples: "  cairn duty list"))

    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func run() async throws {
        try await server.show("/api/v1/duties", output)
    }
}

/// `cairn duty end`
struct DutyEndCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "end",
        abstract: "End a duty that is met, or does not hold any more.",
        discussion: CommandStatus.discussion(examples: "  cairn duty end 07be…"))

    @Argument(help: "Its id, as `cairn duty list` shows it.")
    var id: String

    @Option(help: "A code that stands on the ledger: lower-case letters, digits, hyphens.")
    var reason = "met"

    @OptionGroup package var channel: ChannelOptions
    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func validate() throws { _ = try ConsentAct.ending(id, reason) }

    func run() async throws {
        let ((id, act), channel) = (try ConsentAct.ending(id, reason), channel.channel)
        let output = output
        try await server.withClient { client, wallet in
            _ = try await act.submit(client, wallet, witness: nil, channel)
            output.tell("ended \(id)", [("duty", "\(id)")])
        }
    }
}
