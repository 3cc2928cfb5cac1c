import NodeSupport
package import ArgumentParser
package import CLIKit

/// Commands about people, the network and a node's folder.
package enum AdminCommands: CommandProvider {
    package static let extensionPoints: [Any.Type] = [(any CommandProvider.Type).self]

    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .auditors: [HeadCommand.command, TransactionCommand.self, AuditCommand.self],
        .administrators: [
            LinkCommand.self, TokenCommand.self, WalletCommand.self, PersonCommand.self,
            ClientCommand.self,
        ],
        .members: [NetworkCommand.self, SnapshotCommand.self],
        .operators: [VaultCommand.self, SecretsCommand.self],
    ]
}
