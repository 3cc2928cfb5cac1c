package import CairnKit

/// `cairn emergency`
struct EmergencyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "emergency",
        abstract: "Get break-glass access to a patient's records, overriding restrictions.",
        discussion: """
            Access is personal and lasts one day. The ledger permanently records who, when and \
            why, and another person reviews the access. See docs/guides/break-glass.md.


            """,
        examples: """
              cairn emergency 4711 --born 1980-05-17 --reason unconscious
              cairn emergency 4711 --name 'Ada Example' --reason unconscious --at Clinic
              cairn emergency choose 07be… 5c1f…
              cairn emergency list
              cairn emergency review 07be… --finding justified
            """,
        subcommands: [
            EmergencyOpenCommand.self, EmergencyChooseCommand.self, EmergencyListCommand.command,
            EmergencyReviewCommand.self,
        ],
        defaultSubcommand: EmergencyOpenCommand.self)
}

struct EmergencyOpenCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "emergency open", "Open a patient's records at all care providers.",
        discussion: "A number needs the patient's name or date of birth with it.",
        examples: "4711 --born 1980-05-17 --reason unconscious")

    @Argument(
        help: """
            The patient's identifier, as on a card or wristband: VALUE or SYSTEM|VALUE; or \
            Patient/ID, as stored on this member's node.
            """)
    var identifier: String

    @Option(help: LedgerArgument.reasonHelp(.breakGlass))
    var reason: String
    @Option(help: "The patient's date of birth, such as 1980-05-17.") var born: String?
    @Option(help: "The patient's name, or some of its words.") var name: String?

    @Option(
        name: .customLong("at"),
        help: "The name or id of the only member to ask, instead of all.")
    var member: String?

    @OptionGroup var signing: SigningOptions

    func run() async throws {
        let parts = identifier.split(
            separator: "|", maxSplits: 1, omittingEmptySubsequences: false
        ).map(String.init)
        var form = [("identifier", parts.last ?? ""), ("reason", reason)]
        if parts.count == 2 { form.append(("system", parts[0])) }
        if let born { form.append(("birthdate", born)) }
        if let name { form.append(("name", name)) }
        try await signing.server.withClient { client, _ in
            var fields = form
            if let member {
                let found = try await MemberLookup.find(member, client, signing.channel)
                fields.append(("custodian", "\(found.id)"))
            }
            let body = fields.map { "\($0.0)=\(RequestTarget.segment($0.1))" }
                .joined(separator: "&")
            var call = try GrantedAccess.route.call()
            call.request.headers.append(("Content-Type", "application/x-www-form-urlencoded"))
            call.request.body = .bytes(Array(body.utf8), digest: nil)
            try await GrantedAccess.show(call, client, signing.output)
        }
    }
}

struct EmergencyChooseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "emergency choose", "Open one of several patients who match your emergency.",
        discussion:
            "Without a record, it shows what has arrived since. Neither needs a new review.",
        examples: "07be… 5c1f…")

    @Argument(help: "The access's id, as `cairn emergency` printed it.") var id: String
    @Argument(help: "The id of the patient's record, from the same list.") var record: String?
    @OptionGroup var signing: SigningOptions

    func run() async throws {
        let call = try GrantedAccess.choiceRoute.call(
            "\(try LedgerArgument.id(id))", body: GrantedAccess.Choice(record: record))
        try await signing.server.withClient { client, _ in
            try await GrantedAccess.show(call, client, signing.output)
        }
    }
}

extension GrantedAccess {
    /// Prints the Patients that are open, and to standard error who they are and what is missing.
    fileprivate static func show(
        _ call: APICall<GrantedAccess>, _ client: CairnHTTPClient, _ output: OutputOptions
    ) async throws {
        var notes: [String] = []
        try await client.show(call, output) { granted in
            notes = granted.notes
            return granted.lines
        }
        for note in notes { Output.error(TerminalText.escaped(note) + "\n") }
    }

    private var notes: [String] {
        var notes = ["emergency \(id)" + (problem.map { ": \($0)" } ?? "")]
        notes += matches.map { match in
            let way = match.patient ?? "to open: cairn emergency choose \(id) \(match.record)"
            return "\(match.description), at \(match.member); \(way)"
        }
        if problem != nil { notes.append("to look again: cairn emergency choose \(id)") }
        return notes + (notAsked.isEmpty ? [] : ["not asked: \(notAsked.joined(separator: ", "))"])
    }

    private var lines: [String] {
        var found = patients
        if matches.isEmpty {
            found = ["no matching patient " + (problem == nil ? "was found" : "is available yet")]
        }
        if matches.count > patients.count { found.append("several patients match: choose one") }
        guard let set = emergencySet else { return found }
        return found + [
            "that member's node is not responding: using its emergency set, as of "
                + FHIRTime.minute(Int64(clamping: set.asOfMs)),
            "the custodian had "
                + set.manifest.map { "\($0.count) \($0.type)" }.joined(separator: ", "),
        ]
    }
}

struct EmergencyListCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "emergency list",
        "List break-glass accesses by this member or to its records, with yearly counts.",
        examples: "")

    func call() throws -> PrintedCall { try EmergencyList.route.call().printingFields() }
}

struct EmergencyReviewCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "emergency review", "Review a break-glass access as justified or not.",
        discussion: """
            Requires a privacy officer or administrator of the same member, other than the person \
            who opened the records.
            """, examples: "07be… --finding justified")

    @Argument(help: "The access's id, from `cairn emergency list`.") var id: String
    @Option(help: "justified or not-justified.") var finding: String
    @OptionGroup var signing: SigningOptions

    func validate() throws {
        _ = try LedgerArgument.id(id)
        guard ["justified", "not-justified"].contains(finding) else {
            throw ValidationError("the finding must be justified or not-justified")
        }
    }

    func run() async throws {
        let emergency = try LedgerArgument.id(id)
        var command = WireEmergencyCommand()
        command.review.emergency = emergency.bytes.field
        command.review.finding = finding
        let bytes = Wire.encode(command)
        try await signing.server.withClient { client, wallet in
            try await client.submit(bytes, to: "emergency", wallet, channel: signing.channel)
            signing.output.tell(
                "\(emergency): \(finding)",
                [("emergency", "\(emergency)"), ("finding", finding)])
        }
    }
}

extension BreakGlassFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [EmergencyCommand.self]
    ]
}
