package import ArgumentParser
import Identity
package import NodeSupport

/// Who opens a node's keys: an option of the commands that work on its folder.
package struct KeyOptions: ParsableArguments {
    @Option(
        help: """
            A file with the passphrase of the node's keys or their token's PIN; may be /dev/fd/N \
            (CAIRN_SECRETS_FROM). If omitted, you are prompted.
            """)
    package var secretsFrom: String?

    package init() {}

    package func directory(_ path: String) -> DataDirectory {
        .ofNode(path, secretsFrom: secretsFrom)
    }
}

extension DataDirectory {
    /// A node's folder, and where passphrase or PIN comes from should its keys be under one.
    package static func ofNode(_ path: String, secretsFrom file: String? = nil) -> DataDirectory {
        var directory = DataDirectory(path)
        let file = file ?? Environment.value("CAIRN_SECRETS_FROM")
        directory.secrets = file.map { .file($0) } ?? .asking(KeyOpening.typed)
        return directory
    }
}

/// Asks for what opens a node's keys.
package enum KeyOpening {
    static func typed(_ prompt: String) throws -> String {
        try WalletOpening.typed(
            prompt, for: "the node's keys are locked",
            hint: """
                specify a file containing the passphrase or PIN with --secrets-from or \
                CAIRN_SECRETS_FROM
                """)
    }

    /// What is to open them from now on.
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
