package import ArgumentParser
package import CLIKit

extension AuditReportsFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .privacy: [AccessLogCommand.self]
    ]
}
