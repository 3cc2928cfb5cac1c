import ArgumentParser
import CLIKit
import Identity
import QRCodes

struct WalletPrintCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "wallet print", "Write a printable backup of a wallet's keys, encrypted with a PIN.",
        discussion: """
            The page shows a QR code and the same data as digits, and does not identify its owner. \
            The PIN is shown only once: write it down and store it separately. `cairn wallet \
            restore` rebuilds the wallet from both. Use a dedicated key for the paper backup and \
            revoke it if the page is lost, because anyone who has the page can guess PINs without \
            limit.
            """, examples: "--wallet paper.wallet --out paper.html")

    @Option(help: "The wallet (CAIRN_WALLET).") var wallet: String?
    @Option(help: "The page to write; nothing is overwritten.") var out: String
    @OptionGroup var output: OutputOptions

    func run() throws {
        let wallet = try ServerOptions.openWallet(wallet)
        let pin = PrintedWallet.newPIN()
        let page = try PrintedPage.html(try PrintedWallet(wallet, pin: pin).digits)
        try SecretFile.write(Array(page.utf8), to: out, overwrite: false)
        output.tell(
            "print \(out) from a browser, then delete it; the PIN is \(pin)",
            [("out", out), ("pin", pin)])
    }
}

/// The page that is printed.
enum PrintedPage {
    /// - Parameter digits: of the sealed keys, without spaces.
    static func html(_ digits: String) throws -> String {
        guard let code = QRCode(digits) else {
            throw CommandFailure.usage(
                "cannot generate the QR code", hint: "free some memory and try again")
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
            <p>Scan this code, or type the digits below, into a file. <b>cairn wallet
            restore</b> rebuilds the wallet from that file and the PIN. This page cannot be used
            without the PIN. If you lose it, have its key revoked.</p>
            <code>\(groups(digits))</code>
            </html>

            """
    }

    /// Digits in groups of four, which people do not lose their place in.
    private static func groups(_ digits: String) -> String {
        digits.enumerated().map { $0 % 4 == 0 && $0 > 0 ? " \($1)" : "\($1)" }.joined()
    }
}
