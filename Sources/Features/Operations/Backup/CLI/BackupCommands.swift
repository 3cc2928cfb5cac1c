package import ArgumentParser
package import CLIKit

extension BackupFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .operators: [BackupCommand.self, RestoreCommand.self]
    ]
}
