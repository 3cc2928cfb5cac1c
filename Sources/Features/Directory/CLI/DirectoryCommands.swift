package import ArgumentParser
package import CLIKit

extension DirectoryFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [DirectoryCommand.self]
    ]
}
