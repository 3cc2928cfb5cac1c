import CLIKit
import ClientKit

extension PeopleChange {
    /// Submits an attribute grant or revocation, using version 4, which supports authorities, if it
    /// is active.
    func vouch(_ command: PeopleCommand, for name: String) async throws {
        let change = self
        try await server.withClient { client, wallet in
            let status = try await client.contracts(channel: change.channel.channel)
            do {
                try await change.hand(
                    in: command, client, wallet, version: status.runs("people", 4) ? 4 : nil)
            } catch let error as ClientError where error.code == "policy-not-met" {
                let members = status.authorities.first { $0.attribute == name }?.members ?? []
                let names = status.roll.filter { members.contains($0.id) }.map(\.name)
                throw CommandFailure(
                    .refused, error.code,
                    names.isEmpty
                        ? "only a person's own member can attest \(name)"
                        : "only these members can attest \(name): \(names.joined(separator: ", "))",
                    hint: """
                        ask an administrator there; `cairn network authorities` lists all \
                        authorities
                        """)
            }
        }
    }
}
