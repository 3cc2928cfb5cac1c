package import ArgumentParser
package import CLIKit

extension ReleasesFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [ReleaseCommand.self, ApproveCommand.self]
    ]
}
