package import ArgumentParser
package import CLIKit

extension BreakGlassFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [EmergencyCommand.self]
    ]
}
