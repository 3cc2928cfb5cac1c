import Crypto
import CryptoExtras
package import FoundationEssentials
import LedgerCore

/// The issuer's half of RSABSSA-SHA384-PSS-Deterministic (RFC 9474), with values in hexadecimal.
/// The variant needs messages that the issuer cannot guess, such as those with a random nonce.
package enum BlindRSA {
    private typealias Scheme = _RSA.BlindSigning

    /// A private key, and the modulus of its public key, whose exponent is 65537.
    package static func newKey() throws -> (der: Data, modulus: String) {
        let key = try Scheme.PrivateKey(keySize: .bits2048, parameters: variant)
        return (key.derRepresentation, Hex.encode(try key.publicKey.getKeyPrimitives().modulus))
    }

    /// Throws `CryptoKitError` unless the message is below the modulus and of its length.
    package static func sign(_ blinded: String, key der: Data) throws -> String {
        let key = try Scheme.PrivateKey(derRepresentation: der, parameters: variant)
        return Hex.encode(try key.blindSignature(for: bytes(blinded)).rawRepresentation)
    }

    /// Verifies an unblinded signature.
    package static func isValid(_ signature: String, of message: String, modulus: String) throws
        -> Bool
    {
        guard let signature = Hex.decode(signature) else { return false }
        let key = try publicKey(modulus)
        return key.isValidSignature(
            .init(rawRepresentation: signature), for: key.prepare(try bytes(message)))
    }

    private static let variant = Scheme.Parameters<SHA384>.RSABSSA_SHA384_PSS_Deterministic

    private static func publicKey(_ modulus: String) throws -> Scheme.PublicKey<SHA384> {
        try .init(n: bytes(modulus), e: Data([1, 0, 1]), parameters: variant)
    }

    private static func bytes(_ hex: String) throws -> Data {
        guard let bytes = Hex.decode(hex), !bytes.isEmpty else {
            throw CryptoKitError.invalidParameter
        }
        return Data(bytes)
    }
}
