import ArgumentParser
import CLIKit

/// `cairn person`
struct PersonCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "person",
        abstract: "Manage a member's people, their roles and their keys.",
        discussion: CommandStatus.discussion(
            examples: """
                  cairn person list
                  cairn person enrol --wallet-public ada.wallet --role practitioner
                  cairn person grant nurse 5d0c…
                  cairn person grant specialty=cardiology 5d0c…
                  cairn person revoke-key 5d0c… 91ab…
                  cairn person leave 5d0c…
                  cairn person applications
                """),
        subcommands: [
            PersonListCommand.self, PersonShowCommand.self, PersonEnrolCommand.self,
            PersonGrantCommand.self, PersonRevokeCommand.self, PersonAddKeyCommand.self,
            PersonRevokeKeyCommand.self, PersonLeaveCommand.self, PersonPlanRecoveryCommand.self,
            PersonRecoverCommand.self, PersonPolicyCommand.self, PersonApplicationsCommand.self,
        ])
}
