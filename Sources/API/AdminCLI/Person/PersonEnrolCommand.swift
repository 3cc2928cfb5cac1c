import ArgumentParser
import CLIKit
import ClientKit
import Identity
import LedgerCore

struct PersonEnrolCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "person enrol", "Enrol a person at a member, with keys and roles.",
        examples: "--wallet-public ada.wallet --role practitioner",
        "--person 5d0c… --key ed25519:Xq2… --role nurse", "--role nurse")

    @Option(help: "The person's wallet file, or the output of `cairn wallet show` for it.")
    var walletPublic: String?
    @Option(help: "The person's id, if no wallet file is given. (default: a new id)")
    var person: String?

    @Option(
        help: """
            A public key, scheme:base64url; may be repeated. People who log in with a work account \
            need no key.
            """)
    var key: [String] = []

    @Option(help: "A role; may be repeated.") var role: [String] = []
    @Option(help: "The member's id. (default: the administrator's member)") var member: String?
    @OptionGroup var change: PeopleChange

    func validate() throws {
        guard walletPublic == nil || (person == nil && key.isEmpty) else {
            throw ValidationError("specify either --wallet-public, or --person and --key")
        }
        guard walletPublic != nil || !key.isEmpty || !role.isEmpty else {
            throw ValidationError("specify --wallet-public, or --role for a person without a key")
        }
        // The person's id is in the wallet that holds the key, so it cannot be generated here.
        guard key.isEmpty || person != nil else { throw ValidationError("--key requires --person") }
        if let person { _ = try PeopleChange.person(person) }
        guard key.allSatisfy({ KeyText.parse($0) != nil }) else {
            throw ValidationError("a key must be ed25519:…, p256:… or ml-dsa-65:…, in base64url")
        }
        if let member { _ = try PeopleChange.person(member) }
    }

    func run() async throws {
        let enrolled = try whom()
        let member = member
        let change = change
        let roles = role
        try await change.server.withClient { client, wallet in
            guard enrolled.network ?? wallet.network == wallet.network else {
                throw CommandFailure.usage(
                    "this person's wallet belongs to another network and cannot write to this one",
                    hint: """
                        ask them to create a wallet with a node of this network: cairn wallet new \
                        --server URL
                        """)
            }
            let place: Identifier
            if let member {
                place = try PeopleChange.person(member)
            } else {
                place = try await PersonEnrolCommand.member(client, wallet)
            }
            let command = PeopleCommand.enrol(
                person: enrolled.person, member: place, keys: enrolled.keys, roles: roles)
            try await change.hand(
                in: command, client, wallet, about: [("person", "\(enrolled.person)")])
        }
    }

    private func whom() throws -> PersonPublic {
        if let walletPublic { return try PersonPublic(path: walletPublic) }
        return PersonPublic(
            person: try person.map(PeopleChange.person) ?? Fresh.identifier(),
            keys: key.compactMap { KeyText.parse($0) })
    }

    /// The member at which the administrator acts.
    static func member(_ client: CairnHTTPClient, _ wallet: Wallet) async throws
        -> Identifier
    {
        if let member = wallet.member { return member }
        return try await client.ownMember()
    }
}

/// A person's id and public keys, from a wallet file or from what `cairn wallet show` prints.
struct PersonPublic: Sendable, Hashable {
    let person: Identifier
    let keys: [PublicKey]
    /// The network for which the wallet was made; `nil` if the input does not state it.
    let network: Digest?

    init(person: Identifier, keys: [PublicKey], network: Digest? = nil) {
        self.person = person
        self.keys = keys
        self.network = network
    }

    init(path: String) throws {
        let bytes = try FileWriting.read(path, bytesMax: 64 * 1024)
        if bytes.starts(with: "-----BEGIN CAIRN WALLET".utf8) {
            let file = try WalletFile.read(path)
            let keys = file.publicKeys.compactMap { KeyText.parse(KeyText.text($0)) }
            self.init(person: file.person, keys: keys, network: file.network)
            return
        }
        guard let read = PersonPublic(text: String(decoding: bytes, as: UTF8.self)) else {
            throw CommandFailure.usage(
                "\(path) does not contain a person id and public keys",
                hint: "ask the person to run `cairn wallet show FILE` and send you the output")
        }
        self = read
    }

    /// Reads the lines `person …`, `key …` and `network …`; others are passed over.
    init?(text: String) {
        var person: Identifier?
        var network: Digest?
        var keys = [PublicKey]()
        for line in text.split(whereSeparator: \.isNewline) {
            let words = line.split(separator: " ")
            guard words.count >= 2 else { continue }
            if words[0] == "person" { person = Identifier(hex: String(words[1])) }
            if words[0] == "network" { network = Digest(hex: String(words[1])) }
            if words[0] == "key", let key = KeyText.parse(String(words[1])) { keys.append(key) }
        }
        guard let person, !keys.isEmpty else { return nil }
        self.init(person: person, keys: keys, network: network)
    }
}
