package import Crypto
package import LedgerCore
package import struct LedgerCore.Digest

/// Everything secret that one node of a member needs to run, in `DIR/keys/node.keys`.
///
/// The record keys are elsewhere (the vault's keystore, sealed under `storageRoot`).
package struct NodeKeys: Sendable {
    /// Signs the node's submissions and blocks, and e-stamps on people's behalf.
    package internal(set) var stamp: Curve25519.Signing.PrivateKey
    /// The member's: cosigns checkpoints (C2SP signed notes).
    package internal(set) var checkpoint: Curve25519.Signing.PrivateKey
    /// The TLS leaf certificate's key.
    package internal(set) var transport: P256.Signing.PrivateKey
    /// Signs bearer tokens (ES256).
    package internal(set) var token: P256.Signing.PrivateKey
    /// Opens what other members' nodes seal to this one (HPKE, X-Wing).
    package internal(set) var sealing: XWingMLKEM768X25519.PrivateKey
    /// 32 bytes from which the vault derives the keys of files at rest.
    package internal(set) var storageRoot: SymmetricKey
    /// 32 bytes: HMAC key of reservations (conditional create, idempotency).
    package internal(set) var claim: SymmetricKey
    /// The member's certificate authority.
    package internal(set) var authority: P256.Signing.PrivateKey
    /// That authority's certificate, DER, where it is not the one with which the member began.
    package internal(set) var certificate: [UInt8]?
    /// Generated keys that the ledger has not registered yet.
    package internal(set) var next: [NextKey] = []
    /// Replaced keys that are still needed, newest first.
    package internal(set) var earlier: [EarlierKey] = []

    /// Draws all keys afresh.
    ///
    /// - Throws: `CryptoKitError` when the library cannot.
    package static func generate() throws -> NodeKeys {
        NodeKeys(
            stamp: Curve25519.Signing.PrivateKey(), checkpoint: Curve25519.Signing.PrivateKey(),
            transport: P256.Signing.PrivateKey(), token: P256.Signing.PrivateKey(),
            sealing: try XWingMLKEM768X25519.PrivateKey.generate(),
            storageRoot: SymmetricKey(size: .bits256), claim: SymmetricKey(size: .bits256),
            authority: P256.Signing.PrivateKey())
    }

    /// Derives the X25519 key, for nodes configured to use it, from the X-Wing key.
    package static func x25519(
        of sealing: XWingMLKEM768X25519.PrivateKey
    ) throws -> Curve25519.KeyAgreement.PrivateKey {
        let secret = HKDF<SHA256>.deriveKey(
            inputKeyMaterial: SymmetricKey(data: sealing.seedRepresentation),
            info: Domain.sealingKey.prefix, outputByteCount: 32)
        return try secret.withUnsafeBytes {
            try Curve25519.KeyAgreement.PrivateKey(rawRepresentation: $0)
        }
    }

    /// The node's first signing key. It always signs the node's catalogue, so that older key
    /// backups can verify it.
    package var firstStamp: Curve25519.Signing.PrivateKey {
        earlier(.stamp).last.flatMap { key in
            key.secret.withUnsafeBytes { try? .init(rawRepresentation: $0) }
        } ?? stamp
    }

    /// The id of the stamp key as the ledger registers it.
    package var stampKeyId: Digest { WalletPublicKey(stamp.publicKey).id }
    /// The id of the token key: a token's `kid`.
    package var tokenKeyId: Digest { WalletPublicKey(token.publicKey).id }
}

extension NodeKeys: CustomStringConvertible, CustomReflectable {
    package var description: String { "node keys with stamp key \(stampKeyId)" }
    package var customMirror: Mirror { Mirror(self, children: ["stampKeyId": stampKeyId]) }
}
