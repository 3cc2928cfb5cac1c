import ArgumentParser
import CLIKit
import Identity
import NodeSupport

/// `cairn secrets protect`
struct SecretsProtectCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "protect",
        abstract: """
            Encrypt the node's keys with a passphrase or PKCS #11 token; the node may be running.
            """,
        discussion: """
            The node then needs the passphrase, or the token and its PIN, at every start. Run the \
            command again to change the passphrase or token; the old one stops working. The \
            first administrator's wallet is encrypted with the keys. If the passphrase or token \
            is lost, give the recovery sheet to --secrets-from, so save it now with `cairn \
            secrets sheet`. See docs/operations/node-keys.md.


            """,
        examples: """
              cairn secrets protect --data ./data --passphrase
              cairn secrets protect --passphrase --new-from /run/secrets/cairn
              cairn secrets protect --pkcs11 /usr/lib/softhsm/libsofthsm2.so \\
                  --label cairn --new-from /etc/cairn/pin
              cairn secrets protect --plain
            """)

    @Option(help: "The node's data directory.") var data = "./data"
    @Flag(help: "Encrypt the keys with a passphrase.") var passphrase = false

    @Option(
        help: """
            Encrypt with a key generated and kept in a PKCS #11 token; the value is the module's \
            path.
            """)
    var pkcs11: String?

    @Option(help: "With --pkcs11: the token's label, if there are several tokens.")
    var label: String?
    @Flag(help: "Rely on file permissions only, as a node on localhost does.")
    var plain = false
    @Option(help: "A file with the new passphrase or the token's PIN; may be /dev/fd/N.")
    var newFrom: String?
    @OptionGroup var keys: KeyOptions
    @OptionGroup var output: OutputOptions

    /// Ample, since the node polls several times a second.
    private static let waitMs = 10_000

    func validate() throws {
        guard [passphrase, pkcs11 != nil, plain].count(where: { $0 }) == 1 else {
            throw ValidationError(
                "specify exactly one of --passphrase, --pkcs11 MODULE and --plain")
        }
        guard label == nil || pkcs11 != nil else {
            throw ValidationError("--label requires --pkcs11")
        }
        guard newFrom == nil || !plain else {
            throw ValidationError("--plain cannot be combined with --new-from")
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
        if !plain, !output.json, RecoverySheet(directory).isUnsaved {
            Output.error("Save the recovery sheet now, under Setup or with cairn secrets sheet.\n")
        }
        if isRunning { try await SecretsProtectCommand.wait(directory) }
        output.tell(
            plain
                ? "the keys are stored unencrypted in \(directory.nodeKeys), mode 0600"
                : "the keys are encrypted; the next start needs the passphrase or PIN",
            [("protection", protection.name)])
    }

    /// Waits until the running node has picked up the new root secret.
    private static func wait(_ directory: DataDirectory) async throws {
        let end = ContinuousClock.now + .milliseconds(waitMs)
        while try directory.keysFile.isHandedOver() {
            guard ContinuousClock.now < end else {
                throw CommandFailure(
                    .server, "not-taken-over",
                    "the keys are encrypted, but the running node has not picked up the change",
                    hint: "restart the node; until then its old keys can still decrypt the file")
            }
            try await Task.sleep(for: .milliseconds(50))
        }
    }
}
