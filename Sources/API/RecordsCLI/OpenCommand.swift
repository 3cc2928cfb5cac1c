import ArgumentParser
import CLIKit
import ClientKit
import Identity

/// `cairn open FILE --out FILE`
struct OpenCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "open",
        abstract: "Decrypt a file that was encrypted to you.",
        discussion: """
            Works offline. Anyone who has your card can encrypt a file to you, and the file does \
            not identify its sender. With --proof and --trust, the file is extracted from a proof \
            (`cairn proof Binary/ID --with-content`) and the command shows who signed it.


            """,
        examples: """
              cairn get Binary/91c0 > report.sealed
              cairn open report.sealed --out report.pdf
              cairn open --proof report.proof --trust genesis.cairn --out report.pdf
            """)

    @Argument(help: "The encrypted file.") var file: String?
    @Option(help: "A proof that contains the encrypted file, instead of the file itself.")
    var proof: String?
    @Option(help: "With --proof: the genesis file, or a file of checkpoint keys.")
    var trust: String?
    @Option(help: "The file to write.") var out: String
    @Option(help: "The recipient's wallet (CAIRN_WALLET).") var wallet: String?
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard (file == nil) != (proof == nil) else {
            throw ValidationError("specify either an encrypted file or --proof FILE")
        }
        guard (proof == nil) == (trust == nil) else {
            throw ValidationError("--proof and --trust must be used together")
        }
    }

    func run() throws {
        let wallet = try ServerOptions.openWallet(wallet)
        if let proof, let trust {
            let report = try ProofChecking.check(proof: proof, trust: trust, record: nil).report
            guard let content = report.content else {
                throw CommandFailure.usage(
                    "\(proof) does not include the content",
                    hint: "request one that does: cairn proof Binary/ID --with-content --out FILE")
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
                "\(out): decrypted and verified against the ledger",
                [("file", out), ("record", report.record), ("author", report.author)])
        }
        guard let file else { return }
        try open(with: wallet, FileReading(try OpenFile(file)).next)
        output.tell("\(out): decrypted", [("file", out)])
    }

    private func open(with wallet: Wallet, _ read: (Int) throws -> [UInt8]) throws {
        let opened = try FileStreaming(out)
        try Envelope.open(with: wallet, read: read, write: opened.write)
        try opened.finish()
    }
}
