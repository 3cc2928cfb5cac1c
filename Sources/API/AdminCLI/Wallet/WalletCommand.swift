import ArgumentParser
import CLIKit

/// `cairn wallet`
struct WalletCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "wallet",
        abstract: "Create and inspect wallets, the files that store a person's keys.",
        discussion: CommandStatus.discussion(
            examples: """
                  cairn wallet new --out ada.wallet --label 'Ada Byron' --passphrase
                  cairn wallet show ada.wallet
                  cairn wallet card --wallet ada.wallet --out ada.card
                  cairn wallet list
                  cairn wallet print --wallet paper.wallet --out paper.html
                """),
        subcommands: [
            WalletNewCommand.self, WalletShowCommand.self, WalletListCommand.self,
            WalletCardCommand.self, WalletPrintCommand.self, WalletRestoreCommand.self,
        ])
}
