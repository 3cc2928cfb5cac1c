package import ArgumentParser
package import CLIKit

extension SharingFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [ShareCommand.self]
    ]
}
