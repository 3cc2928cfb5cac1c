package import ArgumentParser
package import CLIKit

extension NotificationsFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [InboxCommand.self]
    ]
}
