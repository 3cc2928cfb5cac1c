import ArgumentParser
import CLIKit
import Identity
import NodeSupport

/// `cairn secrets protect`
struct SecretsProtectCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "protect",
        abstract: "Put the node's keys under a passphrase or a PKCS #11 token; the node may run.",
        discussion: """
            Each start of the node needs the passphrase, or token and PIN, from then on. Run it \
            again for a new passphrase or another token: what was valid before opens nothing any \
            more. Where passphrase or token is lost, a backup opens with its own passphrase, and \
            nothing else does: make one first. docs/operations/node-keys.md says more.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn secrets protect --data ./data --passphrase
                          cairn secrets protect --passphrase --new-from /run/secrets/cairn
                          cairn secrets protect --pkcs11 /usr/lib/softhsm/libsofthsm2.so \\
                              --label cairn --new-from /etc/cairn/pin
                          cairn secrets protect --plain
                        """))

    @Option(help: "The node's data directory.")
    var data = "./data"

    @Flag(help: "Under a passphrase.")
    var passphrase = false

    @Option(help: "Under a key that the PKCS #11 token makes and keeps: the path of its module.")
    var pkcs11: String?

    @Option(help: "With --pkcs11: the token's label, where there are several.")
    var label: String?

    @Flag(help: "Under the file's mode alone, as in the beginning: a node starts without a person.")
    var plain = false

    @Option(help: "The file with the new passphrase, or with the token's PIN; also /dev/fd/N.")
    var newFrom: String?

    @OptionGroup package var keys: KeyOptions
    @OptionGroup package var output: OutputOptions

    /// The node looks several times a second.
    private static let waitMs = 10_000

    init() {}

    func validate() throws {
        guard [passphrase, pkcs11 != nil, plain].count(where: { $0 }) == 1 else {
            throw ValidationError("name one of --passphrase, --pkcs11 MODULE and --plain")
        }
        guard label == nil || pkcs11 != nil else {
            throw ValidationError("--label goes with --pkcs11")
        }
        guard newFrom == nil || !plain else {
            throw ValidationError("--plain needs no new passphrase")
        }
    }

    func run() async throws {
        let directory = keys.directory(data)
        try SecretsCommand.check(directory)
        let protection: KeyProtection =
            plain
            ? .file
            : pkcs11.map { .token(module: $0, label: label ?? "") } ?? .passphrase(.standard)
        let new =
            newFrom.map { SecretSource.file($0) }
            ?? .asking(passphrase ? KeyOpening.typedTwice : KeyOpening.typedNew)
        let isRunning: Bool
        do {
            isRunning = try directory.protectKeys(as: protection, new: new)
        } catch let error as NodeError {
            throw CommandFailure.usage(error.message, hint: error.hint ?? "")
        }
        if isRunning { try await SecretsProtectCommand.wait(directory) }
        output.tell(
            plain
                ? "the keys lie open in \(directory.nodeKeys), mode 0600"
                : "the keys are sealed; the next start needs what opens them",
            [("protection", protection.name)])
    }

    /// Until the node that runs has taken the new root secret over.
    private static func wait(_ directory: DataDirectory) async throws {
        let end = ContinuousClock.now + .milliseconds(waitMs)
        while try directory.keysFile.isHandedOver() {
            guard ContinuousClock.now < end else {
                throw CommandFailure(
                    .server, "not-taken-over",
                    "the keys are sealed, but the node that runs has not taken note",
                    hint: "restart it; until then its old keys open the file, too")
            }
            try await Task.sleep(for: .milliseconds(50))
        }
    }
}
