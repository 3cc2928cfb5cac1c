import ArgumentParser
import CLIKit
import Identity

/// `cairn wallet restore FILE`
struct WalletRestoreCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore",
        abstract: "Make a wallet of a printed one and its PIN.",
        discussion: """
            FILE holds what the QR code says, or the digits below it as you typed them. The PIN is \
            asked for, or taken from CAIRN_PIN.


            """
                + CommandStatus.discussion(
                    examples: "  cairn wallet restore scanned.txt --out ada.wallet --passphrase"))

    /// A wallet with all the keys that it can have takes a tenth of it.
    private static let fileBytesMax = 16 * 1024

    @Argument(help: "The file with the digits.")
    var file: String

    @Option(help: "The wallet to write; nothing is overwritten.")
    var out: String

    @Option(help: "What to call it.")
    var label = "wallet"

    @Option(help: "The node's address, to stand in the wallet.")
    var server: String?

    @Flag(help: "Lock the keys with a passphrase.")
    var passphrase = false

    @OptionGroup package var output: OutputOptions

    init() {}

    func run() throws {
        let bytes = try FileWriting.read(file, bytesMax: Self.fileBytesMax)
        let printed = try PrintedWallet(
            digits: String(decoding: bytes, as: UTF8.self), path: file)
        let pin =
            try Environment.value("CAIRN_PIN")
            ?? WalletOpening.typed("PIN: ", for: "the keys are sealed", hint: "set CAIRN_PIN")
        let wallet = try printed.open(pin: pin, label: label, server: server)
        let secret = passphrase ? try WalletOpening.newPassphrase() : nil
        try wallet.write(to: out, passphrase: secret)
        WalletPrinting.show(try WalletFile.read(out), path: out, asJSON: output.json)
    }
}
