import ArgumentParser
import CLIKit
import ClientKit
import FHIR
import Identity
import LedgerCore

struct HandOverCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "hand-over", "Hand a record over to a person at this or another member.",
        discussion: """
            The ledger records a new version with the same content and its new holder; `cairn \
            verify` shows every hop up to that version. The sender and receivers sign a file that \
            reveals no content. It must pass through each receiver and return to the sender's \
            waiting command within nine minutes. A receiver can hand the record on when accepting \
            it. A hand-over grants no read access.

            """, examples: "MedicationDispense/7f3a --to 90d1… --out batch.hand-over",
        "accept batch.hand-over", "accept batch.hand-over --to 5b7c…",
        subcommands: [HandOverGiveCommand.self, HandOverAcceptCommand.self],
        defaultSubcommand: HandOverGiveCommand.self)
}

struct HandOverGiveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "hand-over give", "Hand a resource over and wait for acceptance.",
        examples: "MedicationDispense/7f3a --to 90d1… --out batch.file")

    @Argument(help: "Type/ID of a resource of this member.") var resource: String
    @Option(help: "The receiver's key id, as printed by `cairn wallet show FILE`.") var to: String
    @Option(help: "The hand-over file, which the receiver signs and returns.") var out: String
    @OptionGroup var channel: ChannelOptions
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard case .relative = ReferenceTarget(resource) else {
            throw ValidationError("\(resource) is not of the form Type/ID")
        }
        guard !resource.hasPrefix("Binary/") else {
            throw ValidationError(
                "a Binary cannot be handed over; use the document that references it")
        }
        _ = try ReceiverKey.read(to)
    }

    func run() async throws {
        let resource = resource
        let receiver = try ReceiverKey.read(to)
        let out = out
        let channel = channel.channel
        let output = output
        try await server.withClient { client, wallet in
            try ReceiverKey.refuse(receiver, ownOf: wallet)
            guard
                try await client.contracts(channel: channel).runs(
                    "records", HandOver.recordsVersion)
            else {
                throw CommandFailure(
                    .refused, "version-not-active", "hand-overs are not yet active on this ledger",
                    hint: "enable them with `cairn network activate`")
            }
            var given = try await client.handOver(
                resource, to: receiver, by: wallet, channel: channel,
                nowMs: client.stampClock(channel)())
            try FileWriting.write(given.act.bytes, to: out)
            Output.error(
                TerminalText.escaped(
                    "wrote \(out); the receiver must run `cairn hand-over accept` on it; "
                        + "waiting for the file to be returned") + "\n")
            given.act = try await HandOverGiveCommand.accepted(given.act, in: out)
            _ = try await client.submit([given.stamped], channel: channel)
            let hops = try given.act.chain?.hops.count ?? 0
            output.tell(
                "handed over, \(Counted.text(hops, "hop")), transaction \(given.act.id)",
                [("transaction", "\(given.act.id)")])
        }
    }

    /// Polls the file until it holds this transaction with every hand-over accepted.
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
                        "the hand-over in \(file) is invalid: signature \(error.stamp + 1), "
                            + error.kind.rawValue, hint: "start a new hand-over")
                }
            }
            try await Task.sleep(for: .milliseconds(200))
        }
        throw CommandFailure(
            .refused, "not-accepted",
            "the hand-over expired before it was accepted; nothing changed",
            hint: "start a new hand-over")
    }
}

struct HandOverAcceptCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "hand-over accept", "Accept a hand-over to this wallet's key, and optionally hand it on.",
        examples: "batch.file", "batch.file --to 5b7c…")

    @Argument(help: "The hand-over file from the sender.") var file: String
    @Option(help: "The key id of the next receiver.") var to: String?
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws { _ = try to.map(ReceiverKey.read) }

    func run() throws {
        let next = try to.map(ReceiverKey.read)
        let bytes = try FileWriting.read(file, bytesMax: CollectedAct.bytesMax)
        guard var act = try? CollectedAct(file: bytes), let receiver = try? act.receiver else {
            throw CommandFailure.usage(
                "\(file) contains no pending hand-over",
                hint: "create one with `cairn hand-over TYPE/ID --to KEY --out FILE`")
        }
        let wallet = try server.openWallet()
        guard wallet.network == act.intent.network, wallet.defaultKey.id == receiver else {
            throw CommandFailure(
                .refused, "hand-over-redirected", "the hand-over is addressed to key \(receiver)",
                hint: "use the wallet with that key; `cairn wallet show FILE` prints its keys")
        }
        let writes = (try? RecordsCommand.writes(act.intent.command)) ?? []
        if let next { try ReceiverKey.refuse(next, ownOf: wallet) }
        let records = writes.map { "record \($0.record)" }.joined(separator: ", ")
        Output.error(
            TerminalText.escaped("accepting \(records) from person \(act.intent.author)") + "\n")
        try act.accept(by: wallet)
        if let next { try act.handOver(to: next, by: wallet) }
        try FileWriting.write(act.bytes, to: file)
        output.tell(
            next.map { "accepted and handed on to \($0); send \(file) to that receiver" }
                ?? "accepted; return \(file) to the sender", [("transaction", "\(act.id)")])
    }
}

/// A receiver's key on the command line.
private enum ReceiverKey {
    static func read(_ text: String) throws -> Digest {
        guard let id = Digest(hex: text) else {
            throw ValidationError("a key id must be 64 lower-case hexadecimal digits")
        }
        return id
    }

    static func refuse(_ receiver: Digest, ownOf wallet: Wallet) throws {
        guard receiver == wallet.defaultKey.id else { return }
        throw CommandFailure.usage(
            "the key \(receiver) is your own",
            hint: "specify the receiver's key id; they can print it with `cairn wallet show FILE`")
    }
}
