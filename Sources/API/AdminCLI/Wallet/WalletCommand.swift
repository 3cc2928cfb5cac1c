import ArgumentParser
import CLIKit

struct WalletCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "wallet", "Create and inspect wallets, the files that store a person's keys.",
        examples: "new --out ada.wallet --label 'Ada Byron' --passphrase", "show ada.wallet",
        "card --wallet ada.wallet --out ada.card", "list",
        "print --wallet paper.wallet --out paper.html",
        subcommands: [
            WalletNewCommand.self, WalletShowCommand.self, WalletListCommand.self,
            WalletCardCommand.self, WalletPrintCommand.self, WalletRestoreCommand.self,
        ])
}
