package import CairnKit

/// `cairn erasure`
struct ErasureCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "erasure",
        abstract: "Manage erasure requests, legal holds and retention.",
        examples: """
              cairn erasure list
              cairn erasure approve 9ac1… --reason checked --out 41.cert
              cairn erasure hold --subject 41 --reason lawsuit
              cairn erasure retention schedule.txt
            """,
        subcommands: [
            ErasureListCommand.command, ErasureShowCommand.command, ErasureApproveCommand.self,
            ErasureRefuseCommand.self, ErasureAppealCommand.self, ErasureCertificateCommand.self,
            ErasureHoldCommand.self, ErasureLiftCommand.self, ErasureRetentionCommand.self,
        ])
}

struct ErasureListCommand: RouteCommand {
    static let configuration = CommandConfiguration(
        "erasure list", "List open erasures, legal holds and the retention schedule.", examples: "")

    func call() throws -> PrintedCall { try ErasureRoutes.list.call().printingFields() }
}

struct ErasureApproveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "erasure approve", "Approve an erasure request. This cannot be undone.",
        examples: "9ac1… --reason checked --out 41.cert")

    @OptionGroup var which: ErasureChoice
    @Option(help: LedgerArgument.reasonHelp(.erasureDecision)) var reason: String
    @Option(help: "The file to write the certificate to.") var out: String
    @OptionGroup var erasing: SigningOptions

    func validate() throws { try LedgerArgument.checkReason(reason, among: .erasureDecision) }

    func run() async throws {
        let id = try which.digest()
        try await erasing.server.withClient { client, wallet in
            _ = try await erasing.submit(
                .decide(id, approved: true, reason: reason), client, wallet)
            try await ErasureCertificateCommand.save(id, to: out, client, erasing)
        }
    }
}

struct ErasureRefuseCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "erasure refuse", "Refuse an erasure request; the requester may appeal once.",
        examples: "9ac1… --reason must-be-kept")

    @OptionGroup var which: ErasureChoice
    @Option(help: LedgerArgument.reasonHelp(.erasureDecision)) var reason: String
    @OptionGroup var erasing: SigningOptions

    func validate() throws { try LedgerArgument.checkReason(reason, among: .erasureDecision) }

    func run() async throws {
        try await erasing.submit(
            .decide(which.digest(), approved: false, reason: reason), done: "refused")
    }
}

struct ErasureAppealCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "erasure appeal", "Appeal a refusal, for a different person to decide.",
        examples: "9ac1… --reason not-needed-any-more")

    @OptionGroup var which: ErasureChoice
    @Option(help: LedgerArgument.reasonHelp(.erasureAppeal)) var reason: String
    @OptionGroup var erasing: SigningOptions

    func validate() throws { try LedgerArgument.checkReason(reason, among: .erasureAppeal) }

    func run() async throws {
        try await erasing.submit(.appeal(which.digest(), reason: reason), done: "appealed")
    }
}

struct ErasureCertificateCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "erasure certificate", "Save an erasure certificate, with its timestamp once available.",
        examples: "9ac1… --out 41.cert")

    @OptionGroup var which: ErasureChoice
    @Option(help: "The file to write.") var out: String
    @OptionGroup var erasing: SigningOptions

    func run() async throws {
        let id = try which.digest()
        try await erasing.server.withClient { client, _ in
            try await Self.save(id, to: out, client, erasing)
        }
    }

    /// Waits until it is done; where that takes longer, says how to come by it later.
    static func save(
        _ id: Digest, to out: String, _ client: CairnHTTPClient, _ erasing: SigningOptions
    ) async throws {
        let certificate: [UInt8]
        do {
            certificate = try await client.erasureCertificate(id)
        } catch let error as ClientError {
            throw late(CommandFailure(error), id, out)
        }
        try FileWriting.write(certificate, to: out)
        let saved = "\(out): \(certificate.count) bytes"
        do {
            var outcome = try await client.answer(to: ErasureRoutes.outcome.call("\(id)"))
            try await outcome.saveFollowUps(beside: out, client)
            if erasing.output.json {
                Output.json(try Response.jsonBytes(outcome))
            } else {
                ([saved] + outcome.lines).forEach(Output.line)
            }
        } catch let error as ClientError {
            erasing.output.tell(saved, [("erasure", "\(id)"), ("file", out)])
            let note =
                "note: what remains elsewhere is not known (\(error.message)); a privacy officer "
                + "sees it with `cairn erasure show \(id)`"
            Output.error(TerminalText.escaped(note) + "\n")
        }
        Output.error(
            "note: older key backups can still decrypt older data backups; if you make periodic "
                + "ones, replace both with `cairn backup`\n"
        )
    }

    /// The records are going all the same: to run the whole command again would not help.
    static func late(_ failure: CommandFailure, _ id: Digest, _ out: String) -> CommandFailure {
        guard failure.exit == .server else { return failure }
        let command = "cairn erasure certificate \(id) --out \(TerminalText.argument(out))"
        return CommandFailure(
            failure.exit, failure.code,
            "the erasure goes ahead, but it has no certificate yet: \(failure.message)",
            hint: "\(failure.hint); then fetch the certificate with `\(command)`")
    }
}

extension ErasureFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .privacy: [EraseCommand.self, ErasureCommand.self]
    ]
}
