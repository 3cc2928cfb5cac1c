import ArgumentParser
import CLIKit
import Identity

struct WalletCardCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "wallet card", "Write a card with which others can encrypt files for the wallet's owner.",
        discussion: """
            A card contains no secrets. Deliver it in person, or confirm the key id by telephone: \
            the sender reads it out to you.

            """, examples: "--out ada.card", "--wallet ada.wallet --out ada.card")

    @Option(help: "The wallet (CAIRN_WALLET).") var wallet: String?
    @Option(help: "The file to write.") var out: String

    @Flag(
        name: .customLong("x25519"),
        help: """
            Use X25519, for devices without X-Wing. A future quantum computer could decrypt such \
            files.
            """)
    var usesX25519 = false

    @OptionGroup var output: OutputOptions

    func run() throws {
        let card = try SealingCard(
            try ServerOptions.openWallet(wallet), suite: usesX25519 ? .x25519 : .xWing)
        try FileWriting.write(card.bytes, to: out)
        output.tell(
            "\(out): the card of \(card.words)",
            [("file", out), ("person", "\(card.person)"), ("key", "\(card.signer.id)")])
    }
}
