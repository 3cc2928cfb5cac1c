import ArgumentParser
import CLIKit
import ClientKit
import Identity
import LedgerCore
import RecordsCLI

struct ClientCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "client", "Manage the applications that may request tokens from a node.",
        discussion: """
            Run this on the node's machine, as the node's user. It edits DIR/clients.json; a \
            running node picks up changes immediately. See docs/guides/applications.md for how \
            applications sign in.
            """, examples: "add charts --redirect https://charts.example/back",
        "service lab --role practitioner",
        "add export --person 5d0c… --keys-url https://e.example/jwks", "list", "remove charts",
        subcommands: [
            ClientAddCommand.self, ClientServiceCommand.self, ClientListCommand.self,
            ClientRemoveCommand.self,
        ])
}

struct ClientAddCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "client add", "Register an application, or replace its registration.",
        examples: "charts --redirect https://charts.example/back")

    @Argument(
        help: "The client_id: letters, digits, '-', '.' and '_'; or a CDS client's issuer URL.")
    var id: String

    @Option(help: "The display name. (default: the client_id)") var name: String?

    @Option(
        help: """
            A redirect URI, matched exactly; a loopback URI matches any port. May be repeated.
            """)
    var redirect: [String] = []

    @Option(help: "The URL that launches the application from a patient's page.")
    var launch: String?
    @Option(help: "The person it acts as when running unattended; requires keys or a secret.")
    var person: String?

    @Option(
        help: """
            A JWKS file with its public keys (P-384 or RSA); it must then authenticate with them.
            """)
    var keys: String?

    @Option(help: "The URL from which the node fetches the JWKS, instead of --keys.")
    var keysURL: String?
    @Flag(help: "Make a new client secret, for HTTP Basic, and print it once.") var secret = false
    @Flag(help: "Let a backend service send its secret without TLS, on a private network.")
    var plainHTTP = false
    @OptionGroup var file: ClientFileOptions

    func validate() throws {
        let isIssuer = id.hasPrefix("https://") && OAuthClient.isAddress(id) && redirect.isEmpty
        guard isIssuer || Self.isID(id)
        else {
            throw Self.invalidID
        }
        for address in redirect + (launch.map { [$0] } ?? [])
        where !OAuthClient.isAddress(address) {
            throw ValidationError(
                """
                \(address) is not an https URL, a loopback URL or an application URI such as \
                org.example.app:/back
                """)
        }
        if let person, Identifier(hex: person) == nil {
            throw ValidationError("a person id must be 32 lower-case hexadecimal digits")
        }
        if let keysURL, keys != nil || HTTPURL(keysURL) == nil {
            throw ValidationError(
                "--keys-url must be an https URL and cannot be combined with --keys")
        }
        let hasKeys = keys != nil || keysURL != nil
        guard !secret || !hasKeys else {
            throw ValidationError("--secret cannot be combined with --keys or --keys-url")
        }
        guard person == nil || hasKeys || secret else {
            throw ValidationError("--person requires --keys-url URL, --keys FILE or --secret")
        }
        guard !plainHTTP || person != nil && secret else {
            throw ValidationError("--plain-http requires --person and --secret")
        }
        guard hasKeys || person != nil || !redirect.isEmpty else {
            throw ValidationError(
                "specify --redirect URL, or --person ID and --keys-url URL for a backend service")
        }
    }

    func run() async throws {
        let keys = try keys.map(Self.publicKeys) ?? []
        var made: String?
        try file.change { registry in
            // Replacing a client keeps its grants; removing and re-adding it does not.
            let known = registry.client(id)
            let registration = known == nil ? "\(Fresh.identifier())" : known?.registration
            registry.clients.removeAll { $0.id == id }
            var client = OAuthClient(
                id: id, name: name ?? id, redirects: redirect, launch: launch, person: person,
                keys: keys, keysURL: keysURL, registration: registration)
            // A new name or address must not turn it into a public client.
            if !client.isConfidential { client.secretDigest = known?.secretDigest }
            if plainHTTP { client.allowsPlainHTTP = true }
            if secret { made = client.makeSecret() }
            registry.clients.append(client)
        }
        guard let made else { return file.tell(id, "registered") }
        file.output.tell(
            lines: ["\(id): registered", "client secret, shown only now: \(made)"],
            [("client", id), ("done", "registered"), ("secret", made)])
    }

    private static func publicKeys(_ path: String) throws -> [JWK] {
        let bytes = try FileWriting.read(path, bytesMax: 64 * 1024)
        guard let keys = try? JWKSet(json: bytes).keys, !keys.isEmpty,
            keys.allSatisfy({ $0.algorithm != nil })
        else {
            throw CommandFailure.usage(
                "\(path) is not a valid set of public keys for ES384 or RS384",
                hint: "write {\"keys\": […]} with P-384 keys or RSA keys of 2048 bits or more, "
                    + "and omit the private keys")
        }
        return keys
    }

    static let invalidID = ValidationError(
        "a client_id must be 1 to 64 letters, digits, '-', '.' or '_'")

    static func isID(_ id: String) -> Bool {
        (1...64).contains(id.utf8.count) && id.utf8.allSatisfy(isPlain)
    }

    private static func isPlain(_ byte: UInt8) -> Bool {
        switch byte {
        case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x2e, 0x5f: true
        default: false
        }
    }
}

struct ClientListCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "client list", "List the applications registered with a node.", examples: "--json")

    @OptionGroup var file: ClientFileOptions

    func run() async throws {
        let registry = try file.read()
        guard !file.output.json else { return Output.json(try registry.json()) }
        for client in registry.clients {
            let places = client.redirects + (client.person.map { ["as person \($0)"] } ?? [])
            Output.line("\(client.id)  \(client.name)  \(places.joined(separator: " "))")
        }
    }
}

struct ClientRemoveCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "client remove", "Remove an application.",
        discussion: """
            Its tokens and grants end at once, and stay ended even if it is added again.
            """, examples: "charts")

    @Argument(help: "The application's client_id.") var id: String
    @OptionGroup var file: ClientFileOptions

    func run() async throws {
        try file.change { registry in
            guard registry.client(id) != nil else {
                throw CommandFailure.usage(
                    "application \(id) is not registered",
                    hint: "`cairn client list` shows the registered applications")
            }
            registry.clients.removeAll { $0.id == id }
        }
        file.tell(id, "removed")
    }
}
