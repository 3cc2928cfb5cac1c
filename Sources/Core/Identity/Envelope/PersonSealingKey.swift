import Crypto
import FoundationEssentials
import LedgerCore

/// How something is sealed to a person: HPKE (RFC 9180) in base mode with HKDF-SHA-256 and
/// AES-256-GCM, by one of these. The raw values are those of envelopes.
package enum SealingSuite: UInt8, Sendable, CaseIterable {
    /// X-Wing, a post-quantum hybrid.
    case xWing = 1
    /// For phones and devices whose libraries have no X-Wing yet.
    case x25519 = 2

    /// The name in cards.
    var name: String {
        switch self {
        case .xWing: "x-wing"
        case .x25519: "x25519"
        }
    }

    /// Bytes of a public key (draft-connolly-cfrg-xwing-kem section 5.2; RFC 7748).
    var publicKeyBytes: Int {
        switch self {
        case .xWing: 1_216
        case .x25519: 32
        }
    }

    /// Bytes of an encapsulated key.
    var encapsulatedBytes: Int {
        switch self {
        case .xWing: 1_120
        case .x25519: 32
        }
    }

    fileprivate var hpke: HPKE.Ciphersuite {
        switch self {
        case .xWing: .XWingMLKEM768X25519_SHA256_AES_GCM_256
        case .x25519:
            HPKE.Ciphersuite(kem: .Curve25519_HKDF_SHA256, kdf: .HKDF_SHA256, aead: .AES_GCM_256)
        }
    }
}

/// The public half of a ``PersonSealingKey``.
struct PersonSealingPublicKey: Hashable, Sendable {
    let suite: SealingSuite
    /// As many as the suite says.
    let bytes: [UInt8]

    /// Seals bytes. The encapsulated key comes first, then ciphertext and tag.
    ///
    /// - Parameter info: what they are for; they open for nothing else.
    /// - Throws: `CryptoKitError` where the bytes are no key.
    func seal(_ plaintext: [UInt8], info: [UInt8]) throws -> [UInt8] {
        var sender =
            switch suite {
            case .xWing:
                try HPKE.Sender(
                    recipientKey: XWingMLKEM768X25519.PublicKey(rawRepresentation: bytes),
                    ciphersuite: suite.hpke, info: Data(info))
            case .x25519:
                try HPKE.Sender(
                    recipientKey: Curve25519.KeyAgreement.PublicKey(rawRepresentation: bytes),
                    ciphersuite: suite.hpke, info: Data(info))
            }
        let sealed = try sender.seal(plaintext)
        return [UInt8](sender.encapsulatedKey) + [UInt8](sealed)
    }
}

/// A person's decryption key, derived from a wallet key so that it needs no separate backup.
///
/// Only Ed25519 keys qualify. A signing key's public half stays on the ledger, so a quantum
/// computer could recover the private scalar. For Ed25519 that reveals neither the seed (RFC 8032
/// section 5.1.5) nor this key; for P-256 the scalar is the whole secret.
struct PersonSealingKey: Sendable {
    let suite: SealingSuite
    private let key: Key

    private enum Key: Sendable {
        case xWing(XWingMLKEM768X25519.PrivateKey)
        case x25519(Curve25519.KeyAgreement.PrivateKey)
    }

    /// - Returns: `nil` for a key that is not of Ed25519.
    /// - Throws: `CryptoKitError` when the library fails, never for an input.
    init?(_ walletKey: WalletKey, _ suite: SealingSuite) throws {
        guard walletKey.scheme == .ed25519 else { return nil }
        let secret = HKDF<SHA256>.deriveKey(
            inputKeyMaterial: SymmetricKey(data: walletKey.secret),
            info: Domain.personSealingKey.prefix + [suite.rawValue], outputByteCount: 32)
        try self.init(secret: secret.withUnsafeBytes { [UInt8]($0) }, suite)
    }

    /// - Parameter secret: 32 bytes: the seed of X-Wing, or the scalar of X25519.
    init(secret: [UInt8], _ suite: SealingSuite) throws {
        self.suite = suite
        switch suite {
        case .xWing: key = .xWing(try .init(seedRepresentation: secret, publicKey: nil))
        case .x25519: key = .x25519(try .init(rawRepresentation: secret))
        }
    }

    var publicKey: PersonSealingPublicKey {
        let bytes =
            switch key {
            case .xWing(let key): key.publicKey.rawRepresentation
            case .x25519(let key): key.publicKey.rawRepresentation
            }
        return PersonSealingPublicKey(suite: suite, bytes: [UInt8](bytes))
    }

    /// Decrypts; `nil` if the key, info or data is wrong.
    func open(_ sealed: [UInt8], info: [UInt8]) -> [UInt8]? {
        guard sealed.count > suite.encapsulatedBytes else { return nil }
        let encapsulated = Data(sealed[..<suite.encapsulatedBytes])
        do {
            var recipient =
                switch key {
                case .xWing(let key):
                    try HPKE.Recipient(
                        privateKey: key, ciphersuite: suite.hpke, info: Data(info),
                        encapsulatedKey: encapsulated)
                case .x25519(let key):
                    try HPKE.Recipient(
                        privateKey: key, ciphersuite: suite.hpke, info: Data(info),
                        encapsulatedKey: encapsulated)
                }
            return [UInt8](try recipient.open(sealed[suite.encapsulatedBytes...]))
        } catch {
            return nil
        }
    }
}
