import ArgumentParser
import CLIKit
import CairnClient
import Contracts
import LedgerCore

/// `cairn consent`
struct ConsentCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "consent",
        abstract: "Say who may see a patient's records, and who may not.",
        discussion: """
            Patients say it for themselves, guardians for whom they speak, and staff write down \
            what a patient said, before a witness. What a patient forbids wins over everything but \
            an emergency, the law, and an order with its result. docs/guides/consent.md has the \
            rules.

            """
                + CommandStatus.discussion(
                    examples: """
                          cairn consent give 41 --for role:practitioner@Clinic --until 2027-06-30
                          cairn consent give 41 --for Clinic --sensitivity hiv --except role:nurse
                          cairn consent refuse 41 --for person:90d1…
                          cairn consent list 41
                          cairn consent end 07be…
                        """),
        subcommands: [
            ConsentGiveCommand.self, ConsentRefuseCommand.self, ConsentListCommand.self,
            ConsentEndCommand.self,
        ])
}

/// `cairn consent give`
struct ConsentGiveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "give",
        abstract: "Permit somebody to read a patient's records.",
        discussion: CommandStatus.discussion(
            examples: "  cairn consent give 41 --for role:practitioner@Clinic"))

    @OptionGroup package var consent: ConsentOptions
    @OptionGroup package var witness: WitnessOptions
    @OptionGroup package var channel: ChannelOptions
    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func validate() throws { _ = try consent.draft(forbids: false) }

    func run() async throws {
        try await consent.carryOut(
            .consent, witness: witness.witness, channel.channel, server, output)
    }
}

/// `cairn consent refuse`
struct ConsentRefuseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "refuse",
        abstract: "Forbid somebody to see a patient's records.",
        discussion: """
            What is forbidden to another member is so to all of its staff: it goes there no more, \
            and nobody there reads it. Copies that it has stay until the share that brought them \
            is ended. Without --for, that is so for every member, and for this one's staff, too.

            """ + CommandStatus.discussion(examples: "  cairn consent refuse 41 --for role:nurse"))

    @OptionGroup package var consent: ConsentOptions
    @OptionGroup package var witness: WitnessOptions
    @OptionGroup package var channel: ChannelOptions
    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func validate() throws { _ = try consent.draft(forbids: true) }

    func run() async throws {
        try await consent.carryOut(
            .objection, witness: witness.witness, channel.channel, server, output)
    }
}

/// `cairn consent list`
struct ConsentListCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "List what a patient permits and forbids, as FHIR Consents.",
        discussion: CommandStatus.discussion(examples: "  cairn consent list 41"))

    @Argument(help: "The patient's id.")
    var subject: String

    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func run() async throws {
        try await server.show("/api/v1/consents?subject=\(RequestTarget.segment(subject))", output)
    }
}

/// `cairn consent end`
struct ConsentEndCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "end",
        abstract: "Take back a consent or an objection.",
        discussion: """
            From the next block on nobody reads by it, and copies that it brought are destroyed. \
            What somebody read, printed or took over into a record of their own stays with them.

            """ + CommandStatus.discussion(examples: "  cairn consent end 07be…"))

    @Argument(help: "Its id, as `cairn consent list` shows it.")
    var id: String

    @Option(help: "A code that stands on the ledger: lower-case letters, digits, hyphens.")
    var reason = "withdrawn"

    @Option(help: "The wallet of the witness, where staff does it for the patient.")
    var witness: String?

    @OptionGroup package var channel: ChannelOptions
    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func validate() throws { _ = try ConsentAct.ending(id, reason) }

    func run() async throws {
        let ((id, act), witness) = (try ConsentAct.ending(id, reason), witness)
        let (channel, output) = (channel.channel, output)
        try await server.withClient { client, wallet in
            _ = try await act.submit(client, wallet, witness: witness, channel)
            output.tell("ended \(id)", [("consent", "\(id)")])
        }
    }
}

/// Who was there when staff wrote down what a patient said.
struct WitnessOptions: ParsableArguments {
    @Option(help: "The wallet of the witness, where staff writes down what the patient said.")
    var witness: String?

    init() {}
}

extension ConsentAct {
    /// Ends what an id names that somebody typed in.
    static func ending(_ text: String, _ reason: String) throws -> (id: Digest, act: ConsentAct) {
        guard let id = Digest(hex: text) else {
            throw ValidationError("an id has 64 hexadecimal digits, in lower case")
        }
        guard Name.isValid(reason) else {
            throw ValidationError("a reason has lower-case letters, digits and hyphens")
        }
        return (id, .end(id, reason: reason))
    }
}
