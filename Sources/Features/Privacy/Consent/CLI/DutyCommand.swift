import CairnKit

struct DutyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "duty", "Manage access required by law, such as infection reporting.",
        discussion: """
            Requires the privacy-officer role. The ledger does not name the patient. \
            A legal duty overrides the patient's objections.
            """, examples: "open 41 --statute ifsg-7 --for Office --purpose pubhlth", "list",
        "end 07be…",
        subcommands: [DutyOpenCommand.self, DutyListCommand.command, DutyEndCommand.self])
}

struct DutyOpenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "duty open", "Grant access to a patient's records that a statute requires.",
        examples: "41 --statute ifsg-7 --for 'Health Office'")

    @Option(help: "The statute's code: lower-case letters, digits, hyphens.") var statute: String
    @OptionGroup var terms: ConsentOptions
    @OptionGroup var signing: SigningOptions

    func validate() throws {
        guard Name.isValid(statute) else {
            throw ValidationError("the statute must be lower-case letters, digits and hyphens")
        }
        _ = try terms.draft(forbids: false)
    }

    func run() async throws {
        try await terms.carryOut(.duty, statute: statute, witness: nil, signing)
    }
}

struct DutyListCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "duty list", "List the legal duties that apply to this member's records.", examples: "")

    func call() throws -> PrintedCall { try DutyList.route.call().printingFields() }
}

struct DutyEndCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "duty end", "End a legal duty that is fulfilled or no longer applies.", examples: "07be…")

    @Argument(help: "The duty's id, from `cairn duty list`.") var id: String
    @Option(help: LedgerArgument.reasonHelp(.basisEnd))
    var reason = "met"
    @OptionGroup var signing: SigningOptions

    func validate() throws {
        _ = try LedgerArgument.id(id)
        try LedgerArgument.checkReason(reason, among: .basisEnd)
    }

    func run() async throws {
        try await signing.end("duty", id: id, reason: reason, witness: nil)
    }
}
