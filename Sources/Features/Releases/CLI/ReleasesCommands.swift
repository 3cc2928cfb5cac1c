package import ArgumentParser
package import CLIKit

extension ReleasesFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .privacy: [ReleaseCommand.self, ApproveCommand.self]
    ]
}
