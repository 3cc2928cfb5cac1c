package import CairnKit

/// `cairn consent`
struct ConsentCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "consent",
        abstract: "Manage who may access a patient's records.",
        discussion: """
            Patients sign for themselves and guardians for the patients they represent. Staff can \
            record a patient's decision with a witness. An objection overrides everything except \
            break-glass access, legal duties, and an order with its result. See \
            docs/guides/consent.md.

            """,
        examples: """
              cairn consent give 41 --for role:practitioner@Clinic --until 2027-06-30
              cairn consent give 41 --for Clinic --sensitivity hiv --except role:nurse
              cairn consent refuse 41 --for person:90d1…
              cairn consent list 41
              cairn consent end 07be…
            """,
        subcommands: [
            ConsentGiveCommand.self, ConsentRefuseCommand.self, ConsentListCommand.command,
            ConsentEndCommand.self,
        ])
}

struct ConsentGiveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "consent give", "Record a consent that permits access to a patient's records.",
        examples: "41 --for role:practitioner@Clinic")

    @OptionGroup var consent: ConsentOptions
    @Option(help: "The witness's wallet, when staff record the patient's decision.")
    var witness: String?
    @OptionGroup var signing: SigningOptions

    func validate() throws { _ = try consent.draft(forbids: false) }

    func run() async throws {
        try await consent.carryOut(.consent, witness: witness, signing)
    }
}

struct ConsentRefuseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "consent refuse", "Record an objection that forbids access to a patient's records.",
        discussion: """
            An objection to another member applies to all its staff: the data is no longer sent \
            there, and nobody there can read it. Existing copies remain until their share ends. \
            Without --for, the objection applies to every member, including this one's staff.

            """, examples: "41 --for role:nurse")

    @OptionGroup var consent: ConsentOptions
    @Option(help: "The witness's wallet, when staff record the patient's decision.")
    var witness: String?
    @OptionGroup var signing: SigningOptions

    func validate() throws { _ = try consent.draft(forbids: true) }

    func run() async throws {
        try await consent.carryOut(.objection, witness: witness, signing)
    }
}

struct ConsentListCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "consent list", "List a patient's consents and objections as FHIR Consents.", examples: "41"
    )

    @Argument(help: "The patient's id.") var subject: String

    func call() throws -> PrintedCall {
        APICall.get("/api/v1/consents?subject=\(RequestTarget.segment(subject))").printingFields()
    }
}

struct ConsentEndCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "consent end", "Withdraw a consent or an objection.",
        discussion: """
            Access under it ends with the next block, and copies shared under it are destroyed. \
            Anything already read, printed or copied into another record remains.

            """, examples: "07be…")

    @Argument(help: "The consent's id, from `cairn consent list`.") var id: String
    @Option(help: LedgerArgument.reasonHelp(.basisEnd))
    var reason = "withdrawn"
    @Option(help: "The witness's wallet, when staff act for the patient.") var witness: String?
    @OptionGroup var signing: SigningOptions

    func validate() throws {
        guard Identifier(hex: id) == nil else {
            throw ValidationError(
                "this id is too short; end a travel pass with `cairn abroad withdraw`")
        }
        _ = try LedgerArgument.id(id)
        try LedgerArgument.checkReason(reason, among: .basisEnd)
    }

    func run() async throws {
        try await signing.end("consent", id: id, reason: reason, witness: witness)
    }
}

extension SigningOptions {
    /// Ends a consent, an objection or a duty. `kind` names its id in JSON output.
    func end(_ kind: String, id text: String, reason: String, witness: String?) async throws {
        let id = try LedgerArgument.id(text)
        let act = ConsentContractCommand.end(id, reason: reason)
        try await server.withClient { client, wallet in
            let receipt = try await act.receipt(client, wallet, witness: witness, channel)
            output.tell("ended \(id)", [(kind, "\(id)")], receipt)
        }
    }
}

extension ConsentFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .privacy: [ConsentCommand.self, DutyCommand.self]
    ]
}
