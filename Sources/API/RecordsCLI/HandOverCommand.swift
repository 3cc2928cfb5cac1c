import ArgumentParser
import CLIKit
import CairnClient
import FHIR
import Identity
import LedgerCore

/// `cairn hand-over`
struct HandOverCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "hand-over",
        abstract: "Give a record into somebody's hands, of this member or another.",
        discussion: """
            The ledger then has a next version with the same content, and says who holds it; \
            `cairn verify` shows every hop up to there. Giver and receivers stamp a file that says \
            nothing of the content: it goes to each of them and back to the giver, whose command \
            waits for it, within nine minutes. Whoever accepts can hand on at once. It gives \
            nobody the right to read.

            """
                + CommandStatus.discussion(
                    examples: """
                          cairn hand-over MedicationDispense/7f3a --to 90d1… --out batch.hand-over
                          cairn hand-over accept batch.hand-over
                          cairn hand-over accept batch.hand-over --to 5b7c…
                        """),
        subcommands: [HandOverGiveCommand.self, HandOverAcceptCommand.self],
        defaultSubcommand: HandOverGiveCommand.self)
}

/// `cairn hand-over TYPE/ID --to KEY --out FILE`
struct HandOverGiveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "give",
        abstract: "Hand a resource over, and wait until that is accepted.",
        discussion: CommandStatus.discussion(
            examples: "  cairn hand-over give MedicationDispense/7f3a --to 90d1… --out batch.file"))

    @Argument(help: "Type/ID of a resource of this member.")
    var resource: String

    @Option(help: "The receiver's key: its id, as `cairn wallet show FILE` prints it.")
    var to: String

    @Option(help: "The file that goes to the receiver and back.")
    var out: String

    @OptionGroup package var channel: ChannelOptions
    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func validate() throws {
        guard case .relative = ReferenceTarget(resource) else {
            throw ValidationError("\(resource) is not of the form Type/ID")
        }
        guard !resource.hasPrefix("Binary/") else {
            throw ValidationError("a file is not handed over, but the document that names it")
        }
        _ = try ReceiverKey.read(to)
    }

    func run() async throws {
        let (resource, receiver, out) = (resource, try ReceiverKey.read(to), out)
        let (channel, output) = (channel.channel, output)
        try await server.withClient { client, wallet in
            try ReceiverKey.refuse(receiver, ownOf: wallet)
            guard
                try await client.contracts(channel: channel).runs(
                    "records", HandOver.recordsVersion)
            else {
                throw CommandFailure(
                    .refused, "version-not-active", "the ledger takes no hand-overs yet",
                    hint: "`cairn network activate` begins them")
            }
            var given = try await client.handOver(
                resource, to: receiver, by: wallet, channel: channel,
                nowMs: client.stampClock(channel)())
            try FileWriting.write(given.act.bytes, to: out)
            Output.error(
                TerminalText.escaped(
                    "wrote \(out); the receiver runs `cairn hand-over accept` on it, and this "
                        + "waits until the file is back") + "\n")
            given.act = try await HandOverGiveCommand.accepted(given.act, in: out)
            _ = try await client.submit([given.stamped], channel: channel)
            let hops = try given.act.chain?.hops.count ?? 0
            output.tell(
                "handed over, \(Counted.text(hops, "hop")), transaction \(given.act.id)",
                [("transaction", "\(given.act.id)")])
        }
    }

    /// Waits until a file has the act with a chain that was accepted to its end.
    private static func accepted(
        _ given: CollectedAct, in file: String
    ) async throws -> CollectedAct {
        while WallClock.nowMs() + StampBuilder.leastMs < given.intent.notAfterMs {
            // Somebody may be copying it at this moment.
            if let bytes = try? FileWriting.read(file, bytesMax: CollectedAct.bytesMax),
                let act = try? CollectedAct(file: bytes), act.id == given.id
            {
                do throws(HandOverChain.Fault) {
                    if let chain = try act.chain, !chain.hops.isEmpty { return act }
                } catch {
                    throw CommandFailure(
                        .checkFailed, error.kind.rawValue,
                        "the hand-over in \(file) does not hold: stamp \(error.stamp + 1), "
                            + error.kind.rawValue, hint: "hand it over again")
                }
            }
            try await Task.sleep(for: .milliseconds(200))
        }
        throw CommandFailure(
            .refused, "not-accepted", "nobody accepted it in time; nothing was handed over",
            hint: "hand it over again")
    }
}

/// `cairn hand-over accept FILE`
struct HandOverAcceptCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "accept",
        abstract: "Accept what is handed over to the wallet's key, and hand it on if you like.",
        discussion: CommandStatus.discussion(
            examples: """
                  cairn hand-over accept batch.file
                  cairn hand-over accept batch.file --to 5b7c…
                """))

    @Argument(help: "The file that the giver's command wrote.")
    var file: String

    @Option(help: "The key of whoever receives it next.")
    var to: String?

    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func validate() throws { _ = try to.map(ReceiverKey.read) }

    func run() throws {
        let next = try to.map(ReceiverKey.read)
        let bytes = try FileWriting.read(file, bytesMax: CollectedAct.bytesMax)
        guard var act = try? CollectedAct(file: bytes), let receiver = try? act.receiver else {
            throw CommandFailure.usage(
                "\(file) has nothing that waits to be accepted",
                hint: "`cairn hand-over TYPE/ID --to KEY --out FILE` makes such a file")
        }
        let wallet = try server.openWallet()
        guard wallet.network == act.intent.network, wallet.defaultKey.id == receiver else {
            throw CommandFailure(
                .refused, "hand-over-redirected", "it is handed over to the key \(receiver)",
                hint: "use the wallet with that key; `cairn wallet show FILE` prints its keys")
        }
        let writes = (try? RecordsCommand.writes(act.intent.command)) ?? []
        if let next { try ReceiverKey.refuse(next, ownOf: wallet) }
        let records = writes.map { "record \($0.record)" }.joined(separator: ", ")
        Output.error(
            TerminalText.escaped("accepting \(records), of person \(act.intent.author)") + "\n")
        try act.accept(by: wallet)
        if let next { try act.handOver(to: next, by: wallet) }
        try FileWriting.write(act.bytes, to: file)
        output.tell(
            next.map { "accepted, and handed on to \($0), who is next to get \(file)" }
                ?? "accepted; give \(file) back", [("transaction", "\(act.id)")])
    }
}

/// A receiver's key on the command line.
private enum ReceiverKey {
    static func read(_ text: String) throws -> Digest {
        guard let id = Digest(hex: text) else {
            throw ValidationError("a key's id has 64 hexadecimal digits, in lower case")
        }
        return id
    }

    static func refuse(_ receiver: Digest, ownOf wallet: Wallet) throws {
        guard receiver == wallet.defaultKey.id else { return }
        throw CommandFailure.usage(
            "the key \(receiver) is your own",
            hint: "name the receiver's, which `cairn wallet show FILE` prints of their wallet")
    }
}
