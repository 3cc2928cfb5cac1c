import Crypto
import FoundationEssentials

/// Other secrets in the data directory are bound to the node's keys, so they open exactly where
/// those do: after a change of passphrase, a rotation or a restore too.
extension NodeKeys {
    /// The first signing key is the only one that is kept for ever.
    private var bindingKey: SymmetricKey {
        HKDF<SHA256>.deriveKey(
            inputKeyMaterial: SymmetricKey(data: firstStamp.rawRepresentation),
            info: Array("cairn/v1/keys-binding".utf8) + [0], outputByteCount: 32)
    }

    /// Encrypts a secret with AES-256-GCM: nonce, ciphertext and tag.
    func bind(_ secret: [UInt8], context: String) throws -> [UInt8] {
        let box = try AES.GCM.seal(secret, using: bindingKey, authenticating: Array(context.utf8))
        guard let combined = box.combined else { throw CryptoKitError.incorrectParameterSize }
        return [UInt8](combined)
    }

    /// Decrypts what `bind` made; `nil` for another node's keys or another context.
    func unbind(_ bound: [UInt8], context: String) -> [UInt8]? {
        guard let box = try? AES.GCM.SealedBox(combined: bound),
            let secret = try? AES.GCM.open(
                box, using: bindingKey, authenticating: Array(context.utf8))
        else { return nil }
        return [UInt8](secret)
    }
}
