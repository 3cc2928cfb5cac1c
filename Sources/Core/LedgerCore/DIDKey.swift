/// `did:key` (W3C CCG): an identifier that embeds a public key, so it resolves without a lookup.
package enum DIDKey {
    /// `did:key:z…`; `nil` for ML-DSA, which the method lacks. Passkeys are encoded as P-256 keys.
    package static func text(_ scheme: StampScheme, _ bytes: [UInt8]) -> String? {
        multibase(scheme, bytes).map { "did:key:\($0)" }
    }

    /// The key as W3C's Multikey writes it: base58btc of its multicodec number, as a varint, and
    /// its bytes.
    package static func multibase(_ scheme: StampScheme, _ bytes: [UInt8]) -> String? {
        switch scheme {
        // ed25519-pub: 0xed.
        case .ed25519: "z" + Base58.encode([0xed, 0x01] + bytes)
        // p256-pub: 0x1200.
        case .p256, .webauthn: "z" + Base58.encode([0x80, 0x24] + bytes)
        case .mldsa65: nil
        }
    }
}

/// Base58 with Bitcoin's alphabet (draft-msporny-base58): no digit looks like another one.
enum Base58 {
    private static let digits = Array(
        "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz".utf8)

    /// Takes quadratic time, so use it only for keys.
    static func encode(_ bytes: [UInt8]) -> String {
        // Base-58 digits, least significant first.
        var number = [Int]()
        for byte in bytes {
            var carry = Int(byte)
            for place in number.indices {
                carry += number[place] << 8
                (carry, number[place]) = carry.quotientAndRemainder(dividingBy: 58)
            }
            while carry > 0 {
                number.append(carry % 58)
                carry /= 58
            }
        }
        // Each leading zero byte becomes one zero digit.
        let zeros = bytes.prefix { $0 == 0 }.map { _ in digits[0] }
        return String(decoding: zeros + number.reversed().map { digits[$0] }, as: UTF8.self)
    }
}
