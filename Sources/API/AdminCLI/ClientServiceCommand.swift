import ArgumentParser
import CLIKit
import ClientKit
import Identity
import LedgerCore
import NodeSupport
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
            lines: [
                "\(id): registered as person \(person)", "client secret, shown only now: \(secret)",
            ],
            [("client", id), ("done", "registered"), ("person", "\(person)"), ("secret", secret)])
    }

    /// Whether the data directory may be that member's. Its keys may be locked, so they cannot
    /// tell.
    private func isData(of member: Identifier, in network: Digest) throws -> Bool {
        let directory = DataDirectory(file.data)
        guard FileSystem.exists(directory.genesis) else { return false }
        let genesis = try Genesis(
            bytes: FileSystem.read(directory.genesis, limitBytes: WireLimit.genesisBytes))
        guard genesis.digest == network else { return false }
        guard FileSystem.exists(directory.membership) else {
            return FileSystem.exists(directory.replicaMarker)
                || genesis.body.members.contains { Identifier($0.id) == member }
        }
        return Identifier(try Membership.read(directory).admit.member.id) == member
    }

    private func enrol(_ person: Identifier) async throws {
        try await server.withClient { [role] client, wallet in
            let member = try await PersonEnrolCommand.member(client, wallet)
            guard try CommandFailure.telling({ try isData(of: member, in: wallet.network) }) else {
                throw CommandFailure.usage(
                    "the data directory belongs to another member than the wallet",
                    hint: "pass --data, --server and --wallet of the same node")
            }
            let command = PeopleCommand.enrol(person: person, member: member, keys: [], roles: role)
            let channel = try await client.discover().channel
            let intent = try StampedIntent(
                contract: "people", command: command.bytes, channel: channel, wallet: wallet,
                nowMs: await client.stampClock(channel)(), nonce: Fresh.identifier(),
                version: command.version)
            _ = try await client.submit([intent], channel: channel)
        }
    }
}
