import CairnKit

struct ClockCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "clock", "Deal with a clock that has jumped.", examples: "confirm --data ./data",
        subcommands: [ClockConfirmCommand.self])
}

struct ClockConfirmCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "clock confirm", "Tell a node that this machine's clock is right.",
        discussion: """
            A node refuses writes after its clock jumped by a week, or after it was off for 30 \
            days. Check the date first: the ledger's time can never go back. Run this on the \
            node's machine; no restart is needed. See docs/operations/running.md.
            """,
        examples: "--data ./data", "--data ./data --ledger-until 2031-05-02")

    @Option(help: "The node's data directory.") var data = "./data"
    @Option(help: "Also cosign blocks that are wrongly dated, up to this day.") var ledgerUntil:
        String?
    @OptionGroup var output: OutputOptions

    func run() throws {
        let directory = DataDirectory(data)
        try CommandFailure.telling {
            try directory.requireGenesis()
            var saved = try ClockGuard.Saved(directory)
            saved.trustedMs = WallClock.nowMs()
            if let ledgerUntil {
                guard let ms = Instant.parse(ledgerUntil + "T23:59:59Z") else {
                    throw CommandFailure.usage(
                        "--ledger-until is not a date", hint: "write it as YYYY-MM-DD")
                }
                saved.ledgerUntilMs = UInt64(clamping: ms)
            }
            try saved.write(directory)
            let time = Instant.format(Int64(clamping: saved.trustedMs))
            output.tell("confirmed that it is \(time)", [("time", time)])
        }
    }
}
