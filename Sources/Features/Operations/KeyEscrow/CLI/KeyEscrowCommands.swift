package import ArgumentParser
package import CLIKit

extension KeyEscrowFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .operators: [EscrowCommand.self]
    ]
}
