import Crypto
import CryptoExtras
package import FoundationEssentials
import LedgerCore

/// RSABSSA-SHA384-PSS-Deterministic of RFC 9474, with all values in hexadecimal. The variant needs
/// messages that the issuer cannot guess, such as those with a random nonce.
package enum BlindRSA {
    private typealias Scheme = _RSA.BlindSigning

    /// A private key, and the modulus of its public key, whose exponent is 65537.
    package static func newKey() throws -> (der: Data, modulus: String) {
        let key = try Scheme.PrivateKey(keySize: .bits2048, parameters: variant)
        return (key.derRepresentation, Hex.encode(try key.publicKey.getKeyPrimitives().modulus))
    }

    /// What to send to the issuer, and the secret that unblinds its signature.
    package static func blind(_ message: String, modulus: String) throws
        -> (blinded: String, inverse: String)
    {
        let key = try publicKey(modulus)
        let result = try key.blind(key.prepare(bytes(message)))
        try requireInverseIsData()
        guard let inverse = Mirror(reflecting: result.inverse).children.first?.value as? Data
        else { throw CryptoKitError.invalidParameter }
        return (Hex.encode(result.blindedMessage), Hex.encode(inverse))
    }

    /// Throws `CryptoKitError` unless the message is below the modulus and of its length.
    package static func sign(_ blinded: String, key der: Data) throws -> String {
        let key = try Scheme.PrivateKey(derRepresentation: der, parameters: variant)
        return Hex.encode(try key.blindSignature(for: bytes(blinded)).rawRepresentation)
    }

    /// Unblinds a signature, and throws unless it is valid.
    package static func finalize(
        _ blindSignature: String, of message: String, inverse: String, modulus: String
    ) throws -> String {
        let key = try publicKey(modulus)
        try requireInverseIsData()
        let signature = try key.finalize(
            .init(rawRepresentation: bytes(blindSignature)), for: key.prepare(bytes(message)),
            blindingInverse: unsafeBitCast(bytes(inverse), to: Scheme.BlindingInverse.self))
        return Hex.encode(signature.rawRepresentation)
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

    /// The inverse must outlive the process, or a lost response would lose the token. swift-crypto
    /// wraps its bytes in a struct without accessors; the test of the RFC's vector pins that.
    private static func requireInverseIsData() throws {
        guard MemoryLayout<Scheme.BlindingInverse>.size == MemoryLayout<Data>.size else {
            throw CryptoKitError.invalidParameter
        }
    }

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
