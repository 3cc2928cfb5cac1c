package import ArgumentParser
import Identity
package import NodeSupport

/// The option for unlocking a node's keys, for commands that work on its data directory.
package struct KeyOptions: ParsableArguments {
    @Option(
        help: """
            A file with the passphrase of the node's keys, their token's PIN or the recovery \
            sheet; may be /dev/fd/N (CAIRN_SECRETS_FROM). If omitted, the node's own passphrase \
            file is used, or you are prompted.
            """)
    package var secretsFrom: String?

    package init() {}

    package func directory(_ path: String) -> DataDirectory {
        .ofNode(path, secretsFrom: secretsFrom)
    }
}

extension DataDirectory {
    /// A node's data directory, with the source of the passphrase or PIN for its keys.
    package static func ofNode(_ path: String, secretsFrom file: String? = nil) -> DataDirectory {
        var directory = DataDirectory(path)
        let own = directory.secretFile
        let file =
            file ?? Environment.value("CAIRN_SECRETS_FROM")
            ?? own.flatMap { FileSystem.exists($0) ? $0 : nil }
        directory.secrets =
            file.map { .file($0) } ?? .asking { try KeyOpening.typed($0, missing: own) }
        return directory
    }
}

/// Prompts for the passphrase or PIN of a node's keys.
package enum KeyOpening {
    /// - Parameter missing: the file in which the passphrase should have been.
    static func typed(_ prompt: String, missing: String?) throws -> String {
        let lack = missing.map { "cannot read \($0), so " } ?? ""
        return try WalletOpening.typed(
            lack + prompt, for: lack + "the node's keys are locked",
            hint: """
                specify a file containing the passphrase, the PIN or the recovery sheet with \
                --secrets-from or CAIRN_SECRETS_FROM
                """)
    }

    /// Prompts for a new passphrase or PIN.
    package static func typedNew(_ prompt: String) throws -> String {
        try WalletOpening.typed(
            prompt, for: "a new passphrase or PIN is needed",
            hint: "specify a file containing it with --new-from")
    }

    /// Typed twice, for a mistake would lock the node out.
    package static func typedTwice(_ prompt: String) throws -> String {
        let first = try typedNew(prompt)
        guard first == (try typedNew("again: ")) else {
            throw CommandFailure.usage(
                "the two entries differ", hint: "run it again; nothing has changed")
        }
        return first
    }
}
