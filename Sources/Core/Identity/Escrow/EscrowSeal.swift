package import Crypto
import FoundationEssentials
import LedgerCore

/// Bytes that only the holder of a key opens: HPKE (RFC 9180) in base mode with X-Wing,
/// HKDF-SHA-256 and AES-256-GCM. The encapsulated key comes first, then ciphertext and tag.
package enum EscrowSeal {
    private static let suite = HPKE.Ciphersuite.XWingMLKEM768X25519_SHA256_AES_GCM_256
    /// The size of an X-Wing ciphertext (draft-connolly-cfrg-xwing-kem section 5.3).
    private static let encapsulatedBytes = 1_120

    /// Seals bytes to a key.
    ///
    /// - Parameter context: what they are for; they open for nothing else.
    package static func seal(
        _ bytes: [UInt8], to key: XWingMLKEM768X25519.PublicKey, context: [UInt8]
    ) throws -> [UInt8] {
        var sender = try HPKE.Sender(
            recipientKey: key, ciphersuite: suite, info: Data(Domain.escrow.prefix + context))
        let sealed = try sender.seal(bytes)
        return [UInt8](sender.encapsulatedKey) + [UInt8](sealed)
    }

    /// Decrypts; `nil` if the key, context or data is wrong.
    package static func open(
        _ sealed: [UInt8], with key: XWingMLKEM768X25519.PrivateKey, context: [UInt8]
    ) -> [UInt8]? {
        guard sealed.count > encapsulatedBytes,
            var recipient = try? HPKE.Recipient(
                privateKey: key, ciphersuite: suite, info: Data(Domain.escrow.prefix + context),
                encapsulatedKey: Data(sealed[..<encapsulatedBytes])),
            let bytes = try? recipient.open(sealed[encapsulatedBytes...])
        else { return nil }
        return [UInt8](bytes)
    }
}
