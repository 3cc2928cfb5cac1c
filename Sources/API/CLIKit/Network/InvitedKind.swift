package import ArgumentParser
package import ClientKit
package import Contracts
package import LedgerCore

extension MemberKind: ExpressibleByArgument {
    package static var allValueStrings: [String] { choices.map(\.rawValue) }
}

/// The option of the commands that invite a member.
package struct InvitedKind: ParsableArguments {
    @Option(help: "The kind of organisation, which settles its rights and its first roles.")
    package var kind: MemberKind?

    package init() {}

    /// Invites a member of that kind. Without one, its admission gives it no rights of a kind.
    package func invite(_ client: CairnHTTPClient) async throws
        -> (url: String, invitation: Invitation, expiresMs: Int)
    {
        if let kind { return try await client.invite(kind) }
        let status = try await client.contracts(channel: "main")
        return try await client.invite(
            status.runs("members", MemberKind.membersVersion) ? .unspecified : nil)
    }
}
