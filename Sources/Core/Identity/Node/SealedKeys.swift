import Crypto
import FoundationEssentials
import LedgerCore

/// A node's key file, encrypted under a passphrase or a token.
///
/// A random 32-byte root secret encrypts the keys (AES-256-GCM, bound to all earlier lines) and is
/// itself encrypted by the scrypt or token key. The lines are those of ``RootGuard``, an optional
/// `handover`, and `sealed`.
struct SealedKeys {
    static let format = KeyText(
        kind: NodeKeys.format.kind, noun: NodeKeys.format.noun, version: 3)

    let guarding: RootGuard
    /// The root secret for a running node that lacks the new passphrase, encrypted under a key
    /// derived from its storage root key. The node removes it.
    let handover: [UInt8]?
    private let sealed: [UInt8]

    init(_ bytes: [UInt8], path: String) throws(KeyFileError) {
        var lines = try SealedKeys.format.parse(bytes, path: path)[...]
        guard let last = lines.popLast(), last.name == "sealed",
            let sealed = Base64.decodeURL(last.value)
        else { throw SealedKeys.format.damaged(path) }
        handover = lines.last?.name == "handover" ? Base64.decodeURL(lines.removeLast().value) : nil
        guard let guarding = RootGuard(lines) else { throw SealedKeys.format.damaged(path) }
        self.guarding = guarding
        self.sealed = sealed
        guard rendered == bytes else { throw SealedKeys.format.damaged(path) }
    }

    /// Encrypts keys under a root secret.
    ///
    /// - Parameter node: the running node's storage root key, for `handover`.
    init(
        _ keys: NodeKeys, root: SymmetricKey, _ guarding: RootGuard, handedTo node: SymmetricKey?
    ) throws {
        self.guarding = guarding
        handover = try node.map { node in
            try SealedKeys.seal(
                root.withUnsafeBytes { [UInt8]($0) }, under: SealedKeys.handoverKey(node),
                lines: guarding.lines)
        }
        let lines = SealedKeys.lines(guarding, handover)
        sealed = try SealedKeys.seal(keys.rendered, under: root, lines: lines)
    }

    var rendered: [UInt8] {
        SealedKeys.format.render(
            SealedKeys.lines(guarding, handover)
                + [.init(name: "sealed", value: Base64.encodeURL(sealed))])
    }

    /// Decrypts the keys; `nil` if the root secret is wrong.
    func open(_ root: SymmetricKey, path: String) throws(KeyFileError) -> NodeKeys? {
        let lines = SealedKeys.lines(guarding, handover)
        guard let text = SealedKeys.open(sealed, under: root, lines: lines) else { return nil }
        return try NodeKeys(bytes: text, path: path)
    }

    /// The root secret for a node that knows the keys; `nil` where it is not there.
    func root(handedTo node: SymmetricKey) -> SymmetricKey? {
        handover.flatMap {
            SealedKeys.open($0, under: SealedKeys.handoverKey(node), lines: guarding.lines)
        }.map { SymmetricKey(data: $0) }
    }

    private static func lines(_ guarding: RootGuard, _ handover: [UInt8]?) -> [KeyText.Line] {
        guarding.lines
            + (handover.map { [.init(name: "handover", value: Base64.encodeURL($0))] } ?? [])
    }

    private static func handoverKey(_ storageRoot: SymmetricKey) -> SymmetricKey {
        HKDF<SHA256>.deriveKey(
            inputKeyMaterial: storageRoot, info: Array("cairn/v1/keys-handover".utf8) + [0],
            outputByteCount: 32)
    }

    private static func seal(
        _ bytes: [UInt8], under key: SymmetricKey, lines: [KeyText.Line]
    ) throws -> [UInt8] {
        let box = try AES.GCM.seal(
            bytes, using: key, authenticating: Array(format.unsealed(lines).utf8))
        guard let combined = box.combined else { throw CryptoKitError.incorrectParameterSize }
        return [UInt8](combined)
    }

    private static func open(
        _ sealed: [UInt8], under key: SymmetricKey, lines: [KeyText.Line]
    ) -> [UInt8]? {
        guard let box = try? AES.GCM.SealedBox(combined: sealed),
            let opened = try? AES.GCM.open(
                box, using: key, authenticating: Array(format.unsealed(lines).utf8))
        else { return nil }
        return [UInt8](opened)
    }
}
