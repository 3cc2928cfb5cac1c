import CairnKit
import FoundationEssentials

/// The pairwise masks of Bonawitz et al., "Practical Secure Aggregation for Privacy-Preserving
/// Machine Learning" (2017), without their recovery from dropouts.
///
/// Each pair of members derives one random vector by X25519. One adds it and the other subtracts
/// it, modulo 2^64, so that the masks cancel in the sum of all vectors and in no other.
enum PairwiseMasks {
    /// - Parameters:
    ///   - keys: the public keys of all members in the round, the own one among them.
    ///   - round: binds the masks to one question.
    static func masked(
        _ values: [Int64], by own: Curve25519.KeyAgreement.PrivateKey, among keys: [Data],
        round: [UInt8]
    ) throws -> [Int64] {
        let ownKey = own.publicKey.rawRepresentation
        var values = values
        for key in keys where key != ownKey {
            guard let other = try? Curve25519.KeyAgreement.PublicKey(rawRepresentation: key),
                let secret = try? own.sharedSecretFromKeyAgreement(with: other)
            else { throw NodeError(.badRequest, "a member's key is not a valid X25519 key") }
            let seed = secret.hkdfDerivedSymmetricKey(
                using: SHA256.self, salt: round, sharedInfo: Array("cairn/v1/sum-mask".utf8),
                outputByteCount: 32)
            let sign: Int64 = ownKey.lexicographicallyPrecedes(key) ? 1 : -1
            // The key stream of a key that is used once.
            let stream = try ChaChaPoly.seal(
                Data(count: 8 * values.count), using: seed,
                nonce: ChaChaPoly.Nonce(data: Data(count: 12))
            ).ciphertext
            stream.withUnsafeBytes { bytes in
                for place in values.indices {
                    let word = bytes.loadUnaligned(fromByteOffset: 8 * place, as: Int64.self)
                    values[place] &+= sign &* Int64(littleEndian: word)
                }
            }
        }
        return values
    }
}
