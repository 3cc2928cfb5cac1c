import CairnKit

struct ErasureHoldCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "erasure hold", "Place a legal hold: until it is lifted, nobody can erase these records.",
        discussion: """
            With --subject, the hold also covers the patient's future records.
            """, examples: "DocumentReference/7f3a --reason lawsuit",
        "--subject 41 --reason lawsuit")

    @OptionGroup var choice: RecordChoice
    @Option(help: LedgerArgument.reasonHelp(.hold)) var reason: String
    @OptionGroup var erasing: SigningOptions

    func validate() throws { try LedgerArgument.checkReason(reason, among: .hold) }

    func run() async throws {
        try await erasing.server.withClient { client, wallet in
            let scope = try await choice.scope(client).records
            scope.announce("holding")
            // The last one is the patient, and with that one all others are held.
            let records = Array(scope.ids.suffix(ErasureContractCommand.recordsMax))
            let id = try await erasing.submit(
                .hold(records: records, patients: choice.subject != nil, reason: reason),
                client, wallet)
            erasing.output.tell("hold \(id)", [("hold", "\(id)")])
        }
    }
}

struct ErasureLiftCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "erasure lift", "Lift a legal hold.", examples: "07be… --reason case-closed")

    @OptionGroup var which: ErasureChoice
    @Option(help: LedgerArgument.reasonHelp(.holdLift)) var reason: String
    @OptionGroup var erasing: SigningOptions

    func validate() throws { try LedgerArgument.checkReason(reason, among: .holdLift) }

    func run() async throws {
        try await erasing.submit(.lift(which.digest(), reason: reason), done: "lifted")
    }
}

struct ErasureRetentionCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "erasure retention", "Set this member's retention schedule.",
        discussion: """
            The file has one rule per line: type, country, starting point (change, birth or death) \
            and years. `*` matches any type or country without its own rule, and `#` starts a \
            comment. The file replaces the member's whole schedule. A record that no rule covers \
            is kept for ten years from its last change.

              * * change 10
              imagingstudy de change 30
            """, examples: "schedule.txt")

    @Argument(help: "The file with the rules.") var file: String
    @OptionGroup var erasing: SigningOptions

    func run() async throws {
        let text = String(
            decoding: try FileWriting.read(file, bytesMax: WireLimit.intentBytes), as: UTF8.self)
        let rules = try Self.rules(text)
        try await erasing.submit(
            .retention(rules), done: "\(Counted.text(rules.count, "rule")) set")
    }

    /// Reads the lines of a schedule.
    static func rules(_ text: String) throws -> [WireRetentionRule] {
        try text.split(whereSeparator: \.isNewline).compactMap { line in
            let words = line.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace)
                .map(String.init)
            if words.isEmpty { return nil }
            guard words.count == 4, let years = UInt32(words[3]) else {
                throw CommandFailure.usage(
                    "invalid retention rule: \(line)",
                    hint: "write TYPE COUNTRY change|birth|death YEARS")
            }
            var rule = WireRetentionRule()
            rule.type = words[0] == "*" ? "" : words[0].lowercased()
            rule.jurisdiction = words[1] == "*" ? "" : words[1].uppercased()
            rule.trigger = words[2]
            rule.years = years
            return rule
        }
    }
}
