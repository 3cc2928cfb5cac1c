import NodeSupport
package import ArgumentParser
package import CLIKit

/// Commands that write, read and prove records.
package enum RecordCommands: CommandProvider {
    package static let extensionPoints: [Any.Type] = [(any CommandProvider.Type).self]

    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [
            LoadCommand.self, PutCommand.self, GetCommand.self, SearchCommand.self,
            SealCommand.self, OpenCommand.self, HandOverCommand.self, FHIRPathCommand.self,
        ],
        .privacy: [LabelCommand.self],
        .auditors: [ProofCommand.self, DiscloseCommand.self, VerifyCommand.self],
        .operators: [FindCommand.self],
    ]
}
