import ArgumentParser
import CLIKit
import CairnClient
import Identity
import LedgerCore
import RecordsCLI

/// `cairn client`
struct ClientCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "client",
        abstract: "Say which applications may ask a node for tokens.",
        discussion: """
            Run it on the node's machine, as the node's user. It changes DIR/clients.json, which a \
            running node reads each time. docs/guides/applications.md says how applications sign in.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn client add charts --redirect https://charts.example/back
                          cairn client add export --person 5d0c… --keys-url https://e.example/jwks
                          cairn client list
                          cairn client remove charts
                        """),
        subcommands: [
            ClientAddCommand.self, ClientListCommand.self, ClientRemoveCommand.self,
        ])
}

/// `cairn client add`
struct ClientAddCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add",
        abstract: "Register an application, or replace what was said of it.",
        discussion: CommandStatus.discussion(
            examples: "  cairn client add charts --redirect https://charts.example/back"))

    @Argument(help: "Its client_id: letters, digits, '-', '.' and '_'.")
    var id: String

    @Option(help: "Its name, as people read it. (default: its id)")
    var name: String?

    @Option(
        help: """
            Where people are sent back to, exactly; on their own machine at any port. May stand \
            several times.
            """)
    var redirect: [String] = []

    @Option(help: "Where it is opened from a patient's page.")
    var launch: String?

    @Option(help: "The person as whom it acts by itself; it needs keys.")
    var person: String?

    @Option(help: "A file with its public keys (JWKS): P-384 or RSA. It must sign with them.")
    var keys: String?

    @Option(help: "Where it publishes these keys, instead: the node reads them there.")
    var keysURL: String?

    @OptionGroup package var file: ClientFileOptions

    init() {}

    func validate() throws {
        guard (1...64).contains(id.utf8.count), id.utf8.allSatisfy(Self.isPlain) else {
            throw ValidationError("a client_id has 1 to 64 letters, digits, '-', '.' and '_'")
        }
        for address in redirect + (launch.map { [$0] } ?? [])
        where !OAuthClient.isAddress(address) {
            throw ValidationError(
                "\(address) is no https address, none on this machine, and none of an "
                    + "application such as org.example.app:/back")
        }
        if let person, Identifier(hex: person) == nil {
            throw ValidationError("a person's id has 32 hexadecimal digits, in lower case")
        }
        if let keysURL, keys != nil || NoticeAddress(keysURL) == nil {
            throw ValidationError("--keys-url takes an https address, and no --keys beside it")
        }
        let hasKeys = keys != nil || keysURL != nil
        guard person == nil || hasKeys else {
            throw ValidationError(
                "what acts by itself proves who it is: add --keys-url URL or --keys FILE")
        }
        guard hasKeys || !redirect.isEmpty else {
            throw ValidationError(
                "say --redirect URL, or --person ID and --keys-url URL for what acts by itself")
        }
    }

    func run() async throws {
        let keys = try keys.map(Self.publicKeys) ?? []
        try file.change { registry in
            // What people let it do goes on where it is replaced, and not where it was removed.
            let known = registry.client(id)
            let registration = known == nil ? "\(Fresh.identifier())" : known?.registration
            registry.clients.removeAll { $0.id == id }
            registry.clients.append(
                OAuthClient(
                    id: id, name: name ?? id, redirects: redirect, launch: launch, person: person,
                    keys: keys, keysURL: keysURL, registration: registration))
        }
        file.tell(id, "registered")
    }

    private static func publicKeys(_ path: String) throws -> [JWK] {
        let bytes = try FileWriting.read(path, bytesMax: 64 * 1024)
        guard let keys = try? JWKSet(json: bytes).keys, !keys.isEmpty,
            keys.allSatisfy({ $0.algorithm != nil })
        else {
            throw CommandFailure.usage(
                "\(path) is no set of public keys for ES384 or RS384",
                hint: "write {\"keys\": […]} with P-384 keys or RSA keys of 2048 bits or more, "
                    + "and without their private half")
        }
        return keys
    }

    private static func isPlain(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x2e, 0x5f: true
        default: false
        }
    }
}

/// `cairn client list`
struct ClientListCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the applications that a node knows.",
        discussion: CommandStatus.discussion(examples: "  cairn client list --json"))

    @OptionGroup package var file: ClientFileOptions

    init() {}

    func run() async throws {
        let registry = try file.read()
        guard !file.output.json else { return Output.json(try registry.json()) }
        for client in registry.clients {
            let places = client.redirects + (client.person.map { ["as person \($0)"] } ?? [])
            Output.line("\(client.id)  \(client.name)  \(places.joined(separator: " "))")
        }
    }
}

/// `cairn client remove`
struct ClientRemoveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove",
        abstract: "Forget an application.",
        discussion: """
            It gets no tokens from then on; one that it has ends within 15 minutes, and at once \
            where the node is restarted. What people let it do is over, also if it is added again.


            """ + CommandStatus.discussion(examples: "  cairn client remove charts"))

    @Argument(help: "Its client_id.")
    var id: String

    @OptionGroup package var file: ClientFileOptions

    init() {}

    func run() async throws {
        try file.change { registry in
            guard registry.client(id) != nil else {
                throw CommandFailure.usage(
                    "there is no application \(id)", hint: "cairn client list names them")
            }
            registry.clients.removeAll { $0.id == id }
        }
        file.tell(id, "removed")
    }
}
