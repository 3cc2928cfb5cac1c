package import CairnKit

/// `cairn share`
struct ShareCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "share",
        abstract: "Share a patient's records with another member.",
        discussion: """
            That member's staff read the records on their own node, as read-only copies that name \
            their custodian. Requires the practitioner or privacy-officer role. \
            docs/guides/sharing.md explains what other members can see.

            """,
        examples: """
              cairn share 41 --with Clinic
              cairn share 41 --with Clinic --records Observation/7f3a --until 2027-06-30
              cairn share list
              cairn share end 07be…
            """,
        subcommands: [ShareOpenCommand.self, ShareListCommand.command, ShareEndCommand.self],
        defaultSubcommand: ShareOpenCommand.self)
}

/// `cairn share SUBJECT --with MEMBER`
struct ShareOpenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "open",
        abstract: "Share all of a patient's records, including future ones, or a selection.",
        examples: """
              cairn share open 41 --with Clinic --preview
              cairn share 41 --with Clinic --include all
              cairn share 41 --with Clinic --records Observation/7f3a,Condition/9c01
            """)

    @Argument(help: "The patient's id.") var subject: String
    @Option(name: .customLong("with"), help: "The other member: its name or id.") var member: String
    @Option(help: "Only these records and their files: Type/ID, comma-separated.")
    var records: String?
    @Option(
        help: """
            Notes, files and uncoded records that would be kept back: Type/ID, comma-separated, \
            or all that the preview does not mark.
            """)
    var include: String?
    @Flag(help: "List the records that would be kept back, and share nothing.") var preview = false
    @Option(help: "The last day, such as 2027-06-30 (UTC). (default: no end date)")
    var until: String?
    @Option(help: "The purpose: \(SharePurpose.allCases.map(\.rawValue).joined(separator: ", ")).")
    var purpose = SharePurpose.treat.rawValue
    @OptionGroup var signing: SigningOptions

    func validate() throws {
        guard SharePurpose(rawValue: purpose) != nil else {
            throw ValidationError(
                "\(purpose) is not a valid purpose; `cairn share open --help` lists them")
        }
        _ = try (untilMs(), OptionList.parts(records), OptionList.parts(include))
    }

    private func untilMs() throws -> UInt64? {
        try until.map {
            guard let end = FHIRTime.range($0)?.highMs, end > 0 else {
                throw ValidationError("\($0) is not a valid date; write it as 2027-06-30")
            }
            return UInt64(end)
        }
    }

    func run() async throws {
        let names = try OptionList.parts(records)
        let untilMs = try untilMs()
        try await signing.server.withClient { client, wallet in
            let grantee = try await MemberLookup.find(member, client, signing.channel)
            let prepared = try await client.prepareShare(
                subject: subject, records: names, including: OptionList.parts(include),
                withPreview: preview)
            guard !preview else { return show(prepared) }
            let count = Counted.text(prepared.count, "record")
            let note = "sharing \(count) of \(prepared.subject) with \(grantee.name)"
            Output.error(TerminalText.escaped(note) + "\n")
            if prepared.heldBack > 0 {
                Output.error(
                    "keeping back all or part of "
                        + Counted.text(prepared.heldBack, "record")
                        + "; --preview lists them, and --include adds them\n")
            }
            let command = SharingContractCommand.share(
                prepared, with: grantee.id, purpose: purpose, untilMs: untilMs)
            let id = try await client.submit(
                command.bytes, to: "sharing", wallet, channel: signing.channel)
            signing.output.tell("share \(id)", [("share", "\(id)")])
        }
    }

    private func show(_ prepared: PreparedShare) {
        let heading =
            Counted.text(prepared.heldBack, "record")
            + " would stay back whole or go without some text, besides any with a label"
        signing.output.tell(
            lines: [heading] + prepared.preview,
            [
                ("heldBack", "\(prepared.heldBack)"),
                ("preview", prepared.preview.joined(separator: "\n")),
            ])
    }
}

struct ShareListCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "share list", "List this member's outgoing and incoming shares.", examples: "")

    func call() throws -> PrintedCall { try ShareRoutes.list.call().printingFields() }
}

struct ShareEndCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "share end", "End a share: access under it stops and the copies are destroyed.",
        discussion: """
            Either member can end a share. Anything already read, printed or copied into another \
            record remains.

            """, examples: "07be… --reason moved-away")

    @Argument(help: "The share's id, from `cairn share list`.") var id: String
    @Option(help: LedgerArgument.reasonHelp(.shareEnd))
    var reason = "withdrawn"
    @OptionGroup var signing: SigningOptions

    func validate() throws {
        _ = try LedgerArgument.id(id)
        try LedgerArgument.checkReason(reason, among: .shareEnd)
    }

    func run() async throws {
        let share = try LedgerArgument.id(id)
        try await signing.server.withClient { client, wallet in
            let bytes = SharingContractCommand.end(share, reason: reason).bytes
            try await client.submit(bytes, to: "sharing", wallet, channel: signing.channel)
            signing.output.tell("ended \(share)", [("share", "\(share)")])
        }
    }
}

extension SharingFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [ShareCommand.self]
    ]
}
