package import ArgumentParser
package import CLIKit

extension ErasureFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .privacy: [EraseCommand.self, ErasureCommand.self]
    ]
}
