import ArgumentParser
import CLIKit
import ClientKit
import Identity
import LedgerCore
import RecordsCLI

struct ClientServiceCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "client service", "Create a service account with a secret, for client credentials.",
        discussion: """
            Run this on the node's machine, with an administrator's wallet. It enrols a person \
            without a key, and registers a client that acts as that person.
            """, examples: "lab --role practitioner", "lab --role nurse --plain-http")

    @Argument(help: "The client_id: letters, digits, '-', '.' and '_'.") var id: String
    @Option(help: "A role of the account; may be repeated.") var role: [String]
    @Flag(help: "Let it send its secret without TLS, on a private network.")
    var plainHTTP = false
    @OptionGroup var file: ClientFileOptions
    @OptionGroup var server: ServerOptions

    func validate() throws {
        guard ClientAddCommand.isID(id) else { throw ClientAddCommand.invalidID }
    }

    func run() async throws {
        guard try file.read().client(id) == nil else {
            throw CommandFailure.usage(
                "application \(id) is already registered",
                hint: "choose another id; `cairn client add \(id) --person ID --secret` replaces "
                    + "its secret")
        }
        let person = Fresh.identifier()
        try await enrol(person)
        var client = OAuthClient(
            id: id, name: id, redirects: [], launch: nil, person: "\(person)", keys: [],
            registration: "\(Fresh.identifier())")
        let secret = client.makeSecret()
        if plainHTTP { client.allowsPlainHTTP = true }
        try file.change { $0.clients.append(client) }
        file.output.tell(
            "\(id): registered as person \(person)\nclient secret, shown only now: \(secret)",
            [("client", id), ("done", "registered"), ("person", "\(person)"), ("secret", secret)])
    }

    private func enrol(_ person: Identifier) async throws {
        try await server.withClient { [role] client, wallet in
            let command = PeopleCommand.enrol(
                person: person, member: try await PersonEnrolCommand.member(client, wallet),
                keys: [], roles: role)
            let channel = try await client.discover().channel
            let intent = try StampedIntent(
                contract: "people", command: command.bytes, channel: channel, wallet: wallet,
                nowMs: await client.stampClock(channel)(), nonce: Fresh.identifier(),
                version: command.version)
            _ = try await client.submit([intent], channel: channel)
        }
    }
}
