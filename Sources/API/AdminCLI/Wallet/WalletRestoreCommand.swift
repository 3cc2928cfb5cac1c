import ArgumentParser
import CLIKit
import Identity

struct WalletRestoreCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "wallet restore", "Restore a wallet from a printed backup and its PIN.",
        discussion: """
            FILE contains the scanned QR code's text, or the digits printed below it. The PIN is \
            read from CAIRN_PIN, or prompted for.
            """, examples: "scanned.txt --out ada.wallet --passphrase")

    /// Ten times the size of a wallet with the most keys.
    private static let fileBytesMax = 16 * 1024

    @Argument(help: "The file with the digits.") var file: String
    @Option(help: "The wallet to write; nothing is overwritten.") var out: String
    @Option(help: "A label for the wallet.") var label = "wallet"
    @Option(help: "The node's address, to store in the wallet.") var server: String?
    @Flag(help: "Encrypt the keys with a passphrase.") var passphrase = false
    @OptionGroup var output: OutputOptions

    func run() throws {
        let bytes = try FileWriting.read(file, bytesMax: Self.fileBytesMax)
        let printed = try PrintedWallet(
            digits: String(decoding: bytes, as: UTF8.self), path: file)
        let pin =
            try Environment.value("CAIRN_PIN")
            ?? WalletOpening.typed("PIN: ", for: "the keys are encrypted", hint: "set CAIRN_PIN")
        let wallet = try printed.open(pin: pin, label: label, server: server)
        let secret = passphrase ? try WalletOpening.newPassphrase() : nil
        try wallet.write(to: out, passphrase: secret)
        WalletPrinting.show(try WalletFile.read(out), path: out, asJSON: output.json)
    }
}
