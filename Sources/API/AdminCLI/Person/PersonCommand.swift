import ArgumentParser
import CLIKit

struct PersonCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "person", "Manage a member's people, their roles and their keys.", examples: "list",
        "enrol --wallet-public ada.wallet --role practitioner", "grant nurse 5d0c…",
        "grant specialty=cardiology 5d0c…", "revoke-key 5d0c… 91ab…", "leave 5d0c…", "applications",
        subcommands: [
            PersonListCommand.command, PersonShowCommand.command, PersonEnrolCommand.self,
            PersonGrantCommand.self, PersonRevokeCommand.self, PersonAddKeyCommand.self,
            PersonRevokeKeyCommand.self, PersonLeaveCommand.self, PersonPlanRecoveryCommand.self,
            PersonRecoverCommand.self, PersonPolicyCommand.self, PersonApplicationsCommand.self,
        ])
}
