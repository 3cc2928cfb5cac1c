import ArgumentParser
import CLIKit
import CairnClient
import Identity

/// `cairn open FILE --out FILE`
struct OpenCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "open",
        abstract: "Open a file that was sealed to you.",
        discussion: """
            It asks no server. Whoever has your card can seal something to you: the file itself \
            does not say who did. With --proof and --trust, the file is taken out of a proof \
            (`cairn proof Binary/ID --with-content`), and the command tells who stamped it.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn get Binary/91c0 > report.sealed
                          cairn open report.sealed --out report.pdf
                          cairn open --proof report.proof --trust genesis.cairn --out report.pdf
                        """))

    @Argument(help: "The sealed file.")
    var file: String?

    @Option(help: "A proof with the sealed file in it, instead.")
    var proof: String?

    @Option(help: "With --proof: the genesis file, or a file of checkpoint keys.")
    var trust: String?

    @Option(help: "The file to write.")
    var out: String

    @Option(help: "The wallet to which it was sealed (CAIRN_WALLET).")
    var wallet: String?

    @OptionGroup package var output: OutputOptions

    init() {}

    func validate() throws {
        guard (file == nil) != (proof == nil) else {
            throw ValidationError("name a sealed file, or --proof FILE")
        }
        guard (proof == nil) == (trust == nil) else {
            throw ValidationError("--proof and --trust go together")
        }
    }

    func run() throws {
        let wallet = try ServerOptions.openWallet(wallet)
        if let proof, let trust {
            let report = try ProofChecking.check(proof: proof, trust: trust, record: nil)
            guard let content = report.content else {
                throw CommandFailure.usage(
                    "\(proof) has no content in it",
                    hint: "ask for one that has: cairn proof Binary/ID --with-content --out FILE")
            }
            var rest = content[...]
            try open(with: wallet) { count in
                defer { rest = rest.dropFirst(count) }
                return Array(rest.prefix(count))
            }
            if !output.json {
                for step in report.steps { Output.line("ok  \(step.name): \(step.value)") }
            }
            return output.tell(
                "\(out): opened, as the ledger has it",
                [("file", out), ("record", report.record), ("author", report.author)])
        }
        guard let file else { return }
        try open(with: wallet, FileReading(try OpenFile(file)).next)
        output.tell("\(out): opened", [("file", out)])
    }

    private func open(with wallet: Wallet, _ read: (Int) throws -> [UInt8]) throws {
        let opened = try FileStreaming(out)
        try Envelope.open(with: wallet, read: read, write: opened.write)
        try opened.finish()
    }
}
