import ArgumentParser
import CLIKit
import Identity

/// `cairn wallet print`
struct WalletPrintCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "print",
        abstract: "Write a wallet's keys as a page to print, sealed under a PIN.",
        discussion: """
            The page has a QR code and the same in digits, and does not tell whose it is. The PIN \
            is told once: write it down, and keep it elsewhere. `cairn wallet restore` makes a \
            wallet of both. Give the paper a key of its own, and revoke that where the paper is \
            lost: who has it can try PINs for as long as they like.


            """
                + CommandStatus.discussion(
                    examples: "  cairn wallet print --wallet paper.wallet --out paper.html"))

    @Option(help: "The wallet (CAIRN_WALLET).")
    var wallet: String?

    @Option(help: "The page to write; nothing is overwritten.")
    var out: String

    @OptionGroup package var output: OutputOptions

    init() {}

    func run() throws {
        let wallet = try ServerOptions.openWallet(wallet)
        let pin = PrintedWallet.newPIN()
        let page = try PrintedPage.html(try PrintedWallet(wallet, pin: pin).digits)
        try SecretFile.write(Array(page.utf8), to: out, overwrite: false)
        output.tell(
            "print \(out) with a browser, then remove it; the PIN is \(pin)",
            [("out", out), ("pin", pin)])
    }
}

/// The page that is printed.
enum PrintedPage {
    /// - Parameter digits: of the sealed keys, without spaces.
    static func html(_ digits: String) throws -> String {
        guard let code = QRCode(digits) else {
            throw CommandFailure.usage(
                "the QR code could not be made", hint: "free some memory, and run it again")
        }
        return """
            <!doctype html>
            <html lang="en"><meta charset="utf-8"><title>Printed wallet</title>
            <style>
            body { width: 86mm; padding: 4mm; font: 9pt sans-serif; color: #000; background: #fff }
            svg { display: block; width: 70mm; margin: 0 auto }
            code { display: block; font: 8pt monospace; word-spacing: 1mm }
            </style>
            <h1>Cairn: a printed wallet</h1>
            \(code.svg)
            <p>Scan this, or type the digits below, into a file. With the PIN, <b>cairn wallet
            restore</b> makes a wallet of it. If you found this paper: without its PIN it opens
            nothing. If you lost yours: have its key revoked.</p>
            <code>\(groups(digits))</code>
            </html>

            """
    }

    /// Digits in groups of four, which people do not lose their place in.
    private static func groups(_ digits: String) -> String {
        digits.enumerated().map { $0 % 4 == 0 && $0 > 0 ? " \($1)" : "\($1)" }.joined()
    }
}
