import Crypto
import LedgerCore

/// How a node's key file is protected.
package enum KeyProtection: Hashable, Sendable {
    /// The file's mode alone.
    case file
    /// A passphrase, by scrypt.
    case passphrase(PassphraseCost)
    /// A key of a PKCS #11 token: path of its module, and the token's label, empty for the only
    /// one.
    case token(module: String, label: String)
}

/// A key file's root secret, encrypted under a passphrase or a token.
enum RootGuard: Equatable {
    case passphrase(PassphraseBox)
    case token(KeyToken)

    /// Bytes of a root secret.
    static let rootBytes = 32

    /// Encrypts a root secret; `nil` for `.file` protection.
    static func seal(
        _ root: [UInt8], as protection: KeyProtection, _ secrets: SecretSource, path: String
    ) throws -> RootGuard? {
        switch protection {
        case .file: return nil
        case .passphrase(let cost):
            let passphrase = try secrets.secret("new passphrase: ")
            return .passphrase(
                try PassphraseBox.seal(root, passphrase: passphrase, cost: cost, context: context))
        case .token(let module, let label):
            // Each is stored as one line of the file.
            guard (module + label).allSatisfy({ !$0.isNewline }) else {
                throw KeyFileError(
                    .invalidValue, path: path, "the module path or label contains a line break",
                    hint: "remove the line break")
            }
            return .token(
                try KeyToken.seal(root, module: module, label: label, secrets, path: path))
        }
    }

    /// Asks for passphrase or PIN, and gives the root secret.
    func open(_ secrets: SecretSource, path: String) throws -> SymmetricKey {
        switch self {
        case .passphrase(let box):
            let passphrase = try secrets.secret("passphrase of \(path): ")
            let context = RootGuard.context(box.cost, box.salt)
            guard let root = try? box.open(passphrase: passphrase, context: context) else {
                throw KeyFileError(
                    .wrongPassphrase, path: path, "cannot be decrypted with this passphrase",
                    hint: "try again; if it is lost, give the recovery sheet to --secrets-from"
                )
            }
            return SymmetricKey(data: root)
        case .token(let token): return SymmetricKey(data: try token.open(secrets, path: path))
        }
    }

    private static func context(_ cost: PassphraseCost, _ salt: [UInt8]) -> [UInt8] {
        Array(SealedKeys.format.unsealed([WalletFile.costLine(cost, salt)]).utf8)
    }

    var protection: KeyProtection {
        switch self {
        case .passphrase(let box): .passphrase(box.cost)
        case .token(let token): .token(module: token.module, label: token.label)
        }
    }

    /// The lines of the file.
    var lines: [KeyText.Line] {
        switch self {
        case .passphrase(let box):
            [
                WalletFile.costLine(box.cost, box.salt),
                .init(name: "root", value: Base64.encodeURL(box.sealed)),
            ]
        case .token(let token):
            [
                .init(name: "module", value: token.module),
                .init(name: "token", value: token.label),
                .init(name: "root", value: Base64.encodeURL(token.sealed)),
            ]
        }
    }

    init?(_ lines: ArraySlice<KeyText.Line>) {
        guard let first = lines.first, let last = lines.last, last.name == "root",
            let root = Base64.decodeURL(last.value)
        else { return nil }
        let names = lines.map(\.name)
        if names == ["scrypt", "root"], let (cost, salt) = PassphraseBox.costAndSalt(first.value),
            root.count == RootGuard.rootBytes + PassphraseBox.overheadSize
        {
            self = .passphrase(PassphraseBox(cost: cost, salt: salt, sealed: root))
        } else if names == ["module", "token", "root"], root.count == KeyToken.sealedBytes {
            let label = lines[lines.startIndex + 1].value
            self = .token(KeyToken(module: first.value, label: label, sealed: root))
        } else {
            return nil
        }
    }
}
