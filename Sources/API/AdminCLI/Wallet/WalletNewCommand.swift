import ArgumentParser
import CLIKit
import ClientKit
import Identity
import LedgerCore

struct WalletNewCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "wallet new", "Generate keys for a new person.",
        discussion: """
            An administrator then enrols the person with `cairn person enrol`.
            """, examples: "--out ada.wallet --label 'Ada Byron'",
        "--out ada.wallet --genesis genesis.cairn --passphrase")

    @Option(help: "The file to write.") var out = "./cairn.wallet"
    @Option(help: "The signature scheme: ed25519 or p256.") var scheme = "ed25519"
    @Option(help: "A label for the wallet.") var label = "wallet"
    @Option(help: "The person's id, if they already have one. (default: a new id)")
    var person: String?
    @Option(help: "The network's genesis file; if omitted, the server is queried.")
    var genesis: String?
    @Option(help: "The node's address (CAIRN_SERVER).") var server: String?
    @Flag(help: "Encrypt the keys with a passphrase.") var passphrase = false
    @OptionGroup var output: OutputOptions

    func validate() throws {
        guard KeyScheme(name: scheme) != nil else {
            throw ValidationError("--scheme must be ed25519 or p256")
        }
        if let person { _ = try PeopleChange.person(person) }
    }

    func run() async throws {
        let network = try await network()
        let secret = passphrase ? try WalletOpening.newPassphrase() : nil
        let person = try person.map(PeopleChange.person) ?? Fresh.identifier()
        let wallet = try Wallet(
            network: network, person: person, member: nil, label: label, server: server,
            keys: [WalletKey.generate(KeyScheme(name: scheme) ?? .ed25519)])
        try wallet.write(to: out, passphrase: secret)
        WalletPrinting.show(try WalletFile.read(out), path: out, asJSON: output.json)
    }

    private func network() async throws -> Digest {
        if let genesis {
            let bytes = try FileWriting.read(genesis, bytesMax: WireLimit.genesisBytes)
            guard let founded = try? Genesis(bytes: bytes) else {
                throw CommandFailure.usage(
                    "\(genesis) is not a valid genesis file", hint: "check the path")
            }
            return founded.digest
        }
        var options = ServerOptions()
        options.server = server
        return try await CairnHTTPClient.with(server: try options.address(nil)) {
            try await $0.discover().network
        }
    }
}
