import CLIKit
import ClientKit
import FHIR
import LedgerCore

/// Tells a signer what removing a member affects.
enum RemovalEffects {
    static func show(of member: Identifier, _ client: CairnHTTPClient) async throws {
        let lines: [String]
        do {
            lines = try await client.answer(to: APICall.get("/api/v1/network/removals/\(member)"))
                .items("effects").compactMap(\.string)
        } catch let error as ClientError where !error.isUnreachable {
            // Not every signer may read this.
            lines = ["This node does not say what it affects: \(error.message)."]
        }
        for line in lines { Output.error(TerminalText.escaped("- " + line) + "\n") }
    }

    /// Does nothing unless the intent is a removal.
    static func show(of intent: Intent, _ client: CairnHTTPClient) async throws {
        guard intent.contract == "members",
            case .strike(let strike) = try Wire.command(
                WireMembersCommand.self, from: intent.command
            ).command, let member = Identifier(strike.member)
        else { return }
        try await show(of: member, client)
    }
}
