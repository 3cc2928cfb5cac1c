import Crypto
import CryptoExtras
import FoundationEssentials
import LedgerCore
import Synchronization

/// Signs ID tokens (OpenID Connect Core 1.0) with RS256, as SMART App Launch requires.
///
/// The key is generated on first use, and stored, because clients cache it.
package final class IDTokenSigner: Sendable {
    private struct Key {
        let signing: _RSA.Signing.PrivateKey
        /// Modulus and exponent, in base64url.
        let modulus: String
        let exponent: String
        let id: String

        init(der: [UInt8]?) throws {
            signing = try der.map { try .init(derRepresentation: $0) } ?? .init(keySize: .bits2048)
            let numbers = try signing.publicKey.getKeyPrimitives()
            modulus = Base64.encodeURL([UInt8](numbers.modulus))
            exponent = Base64.encodeURL([UInt8](numbers.publicExponent))
            id = Base64.encodeURL(LedgerCore.Digest.sha256(Array(modulus.utf8)).bytes)
        }
    }
    private let made = Mutex<Key?>(nil)

    private let store: (any GrantStore)?

    /// - Parameter store: holds the key and nothing else; without one, a restart changes the key.
    package init(store: (any GrantStore)? = nil) { self.store = store }

    private func key() throws -> Key {
        try made.withLock { made in
            if let made { return made }
            let stored = try store?.all().values.first
            let key = try Key(der: stored)
            if stored == nil, let name = Identifier([UInt8](repeating: 0, count: Identifier.size)) {
                try store?.keep([UInt8](key.signing.derRepresentation), as: name)
            }
            made = key
            return key
        }
    }

    /// The public key as applications read it (RFC 7517): a set of one.
    package func keys() throws -> [UInt8] {
        let key = try key()
        return Array(
            (#"{"keys":[{"kty":"RSA","use":"sig","alg":"RS256","kid":"\#(key.id)","#
                + #""n":"\#(key.modulus)","e":"\#(key.exponent)"}]}"#).utf8)
    }

    /// A token with these claims, which are a JSON object.
    package func sign(_ claims: [UInt8]) throws -> String {
        let key = try key()
        let header = Array(#"{"alg":"RS256","typ":"JWT","kid":"\#(key.id)"}"#.utf8)
        let text = "\(Base64.encodeURL(header)).\(Base64.encodeURL(claims))"
        let signature = try key.signing.signature(
            for: SHA256.hash(data: Array(text.utf8)), padding: .insecurePKCS1v1_5)
        return "\(text).\(Base64.encodeURL([UInt8](signature.rawRepresentation)))"
    }
}
