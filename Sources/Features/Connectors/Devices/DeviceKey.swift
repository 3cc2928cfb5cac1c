package import CairnKit

/// A device's Ed25519 or P-256 key in PEM, as OpenSSL writes it.
package enum DeviceKey {
    /// What precedes the 32 bytes of an Ed25519 key in DER (RFC 8410).
    private static let publicPrefix: [UInt8] = [48, 42, 48, 5, 6, 3, 43, 101, 112, 3, 33, 0]
    private static let privatePrefix: [UInt8] = [
        48, 46, 2, 1, 0, 48, 5, 6, 3, 43, 101, 112, 4, 34, 4, 32,
    ]

    /// `nil` for anything but a public key.
    static func publicKey(pem: String) -> WalletPublicKey? {
        guard let der = der(pem) else { return nil }
        if der.starts(with: publicPrefix) {
            return WalletPublicKey(scheme: .ed25519, bytes: Array(der[publicPrefix.count...]))
        }
        return (try? P256.Signing.PublicKey(derRepresentation: der)).map { WalletPublicKey($0) }
    }

    /// `nil` for anything but an unencrypted private key.
    package static func privateKey(pem: String) -> WalletKey? {
        guard let der = der(pem) else { return nil }
        if der.starts(with: privatePrefix) {
            return WalletKey(scheme: .ed25519, secret: der[privatePrefix.count...])
        }
        return (try? P256.Signing.PrivateKey(derRepresentation: der)).map { WalletKey($0) }
    }

    /// The public half of a key.
    package static func pem(publicHalfOf key: WalletKey) -> String {
        if case .p256(let key) = key.material { return key.publicKey.pemRepresentation }
        let der = Base64.encode(publicPrefix + key.publicKey.bytes)
        return "-----BEGIN PUBLIC KEY-----\n\(der)\n-----END PUBLIC KEY-----"
    }

    /// Writes a new P-256 key to a file that must not exist yet.
    package static func create(at path: String) throws -> WalletKey {
        let key = P256.Signing.PrivateKey()
        try SecretFile.write(Array((key.pemRepresentation + "\n").utf8), to: path, overwrite: false)
        return WalletKey(key)
    }

    /// The FHIR id of the Device that has a key: one key is one device.
    package static func deviceID(_ key: WalletPublicKey) -> String {
        "device-" + "\(key.id)".prefix(20)
    }

    /// Of the last block: `openssl ecparam` writes the curve's first.
    private static func der(_ pem: String) -> [UInt8]? {
        let blocks = pem.split(whereSeparator: \.isNewline).split { $0.hasPrefix("-----") }
        return blocks.last.flatMap { Base64.decode($0.joined()) }
    }
}
