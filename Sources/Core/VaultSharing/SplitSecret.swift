package import Vault

internal import CGFShare

/// A secret in numbered parts: so many of them give it back, and fewer say nothing about it
/// (Shamir, "How to share a secret", 1979). By libgfshare: a polynomial over GF(2^8) for each byte,
/// whose other coefficients the kernel draws.
package enum SplitSecret {
    /// One part. Without the others it is as good as random.
    package struct Part: Hashable, Sendable {
        /// From 1 on.
        package let number: UInt8
        /// As long as the secret.
        package let bytes: [UInt8]

        package init(number: UInt8, bytes: [UInt8]) {
            self.number = number
            self.bytes = bytes
        }
    }

    /// How many parts there may be: people have to be asked for them.
    package static let countMax = 16

    /// The library takes its source of randomness once.
    private static let isPrepared: Bool = {
        cairn_gfshare_prepare()
        return true
    }()

    /// Whether the parameters are valid: at least two parts are needed and one may be lost, as the
    /// library's manual recommends.
    package static func isSound(threshold: Int, of count: Int) -> Bool {
        threshold >= 2 && threshold < count && count <= countMax
    }

    /// Splits a secret into `count` parts, of which `threshold` give it back.
    ///
    /// - Throws: `VaultError.refused` for numbers that are not sound, or an empty secret.
    package static func split(
        _ secret: [UInt8], into count: Int, threshold: Int
    ) throws(VaultError) -> [Part] {
        guard isPrepared, !secret.isEmpty, isSound(threshold: threshold, of: count) else {
            throw .refused("a secret cannot be split into \(threshold) of \(count) parts")
        }
        var numbers = Array(1...UInt8(count))
        var secret = secret
        guard
            let context = gfshare_ctx_init_enc(
                &numbers, UInt32(count), UInt8(threshold), UInt32(secret.count))
        else { throw .refused("not enough memory to split a secret") }
        defer { gfshare_ctx_free(context) }
        gfshare_ctx_enc_setsecret(context, &secret)
        return numbers.indices.map { index in
            var bytes = [UInt8](repeating: 0, count: secret.count)
            gfshare_ctx_enc_getshare(context, UInt8(index), &bytes)
            return Part(number: numbers[index], bytes: bytes)
        }
    }

    /// Reconstructs the secret. Wrong or too few parts are not detected; the caller must check them
    /// against digests kept from the split.
    ///
    /// - Throws: `VaultError.refused` where two have one number, or they differ in length.
    package static func combine(_ parts: [Part]) throws(VaultError) -> [UInt8] {
        let size = parts.first?.bytes.count ?? 0
        var numbers = parts.map(\.number)
        guard isPrepared, size > 0, parts.count <= countMax, !numbers.contains(0),
            Set(numbers).count == parts.count, parts.allSatisfy({ $0.bytes.count == size })
        else { throw .refused("these parts do not belong to one secret") }
        guard let context = gfshare_ctx_init_dec(&numbers, UInt32(parts.count), UInt32(size)) else {
            throw .refused("not enough memory to reconstruct a secret")
        }
        defer { gfshare_ctx_free(context) }
        for (index, part) in parts.enumerated() {
            var bytes = part.bytes
            gfshare_ctx_dec_giveshare(context, UInt8(index), &bytes)
        }
        var secret = [UInt8](repeating: 0, count: size)
        gfshare_ctx_dec_extract(context, &secret)
        return secret
    }
}
