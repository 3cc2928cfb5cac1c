package import CairnKit

extension SupplyChainFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .pharmaciesAndInsurers: [PackCommand.self]
    ]
}

extension ChannelOptions {
    var packQuery: KeyValuePairs<String, String?> { ["channel": channel == "main" ? nil : channel] }
}

struct PackCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "pack", "Verify, trace, ship and recall packs of medicines.",
        discussion: """
            A CODE is a GS1 DataMatrix string, its bracketed form, a Digital Link, or a \
            container's SSCC. See docs/guides/supply-chain.md.

            """, examples: "verify '(01)09521234543213(21)S1(10)L7(17)300600'", "stock",
        subcommands: [
            Verify.self, Trace.command, Stock.command, Shipments.command, Events.command,
            Register.command,
            Location.command, Commission.command, Aggregate.command, Unpack.command, Ship.command,
            Receive.command, Cancel.command, Measure.command, Dispense.command, Undo.command,
            Destroy.command, Hold.command, Release.command, Correct.command,
            Recall.command, Move.command, Exit.command,
        ])

    func validate() throws { try RepeatedOptions.refuse() }

    /// What every subcommand takes that changes something.
    struct Change: ParsableArguments {
        @Option(help: "Repeating the command with the same key changes nothing more.")
        var idempotencyKey: String?
        @OptionGroup var ledger: ChannelOptions

        func call(_ action: PackAction, _ fill: (inout PackRequest) throws -> Void) throws
            -> PrintedCall
        {
            var request = PackRequest()
            try fill(&request)
            let key = idempotencyKey ?? "\(Fresh.identifier())"
            let call = try PackRoutes.perform(action).call(
                query: ledger.packQuery, body: request, idempotencyKey: key)
            return call.printing { outcome in
                // Only codes go to standard output, for a printer or a later command.
                if outcome.codes != nil {
                    Output.error(TerminalText.escaped(outcome.summary) + "\n")
                }
                return outcome.codes ?? [outcome.summary]
            }.withRetryHint(
                "repeat the command with --idempotency-key \(key), which changes nothing twice")
        }
    }

    /// What the subcommands take that can be recorded late.
    struct When: ParsableArguments {
        @Option(help: "When it happened, such as 2027-03-01T14:00:00Z. (default: now)")
        var time: String?
    }

    /// Codes or serial numbers from the command line and from a file.
    struct Codes: ParsableArguments {
        @Argument(
            help: "Codes; for commission, serial numbers; for receive and cancel, or a shipment.")
        var codes: [String] = []

        @Option(help: "Read more of them from this file, one on each line.") var file: String?

        /// `PackRequest.packsMax` Digital Links.
        private static let fileBytesMax = 4 << 20

        func all() throws -> [String] {
            guard let file else { return codes }
            let bytes: [UInt8]
            do { bytes = try FileSystem.read(file, limitBytes: Codes.fileBytesMax) } catch {
                throw CommandFailure.usage(
                    "cannot read \(file)", hint: "give a text file of at most 4 MiB")
            }
            let plain = ByteOrderMark.dropped(bytes)
            guard !plain.contains(0), let text = String(validating: plain, as: UTF8.self) else {
                throw CommandFailure.usage(
                    "\(file) is not UTF-8 text; it may be UTF-16", hint: "save it as UTF-8")
            }
            return codes
                + text.split(whereSeparator: \.isNewline).compactMap { line in
                    let words = line.split(whereSeparator: \.isWhitespace)
                    return words.isEmpty ? nil : words.joined(separator: " ")
                }
        }
    }
}
