package import ArgumentParser
package import CLIKit

extension ConsentFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .privacy: [ConsentCommand.self, DutyCommand.self]
    ]
}
