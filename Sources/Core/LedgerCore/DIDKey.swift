/// `did:key` (W3C CCG): a public key as an identifier that others' software resolves by itself, for
/// the key is in it.
package enum DIDKey {
    /// `did:key:z…`; `nil` for ML-DSA, which the method does not have. A passkey has the same as
    /// another P-256 key with its bytes.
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

    /// Takes time by the square of the length: for keys.
    static func encode(_ bytes: [UInt8]) -> String {
        // The number that the bytes are, the lowest digit first.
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
        // Zeros before it would be lost: each is a digit of its own.
        let zeros = bytes.prefix { $0 == 0 }.map { _ in digits[0] }
        return String(decoding: zeros + number.reversed().map { digits[$0] }, as: UTF8.self)
    }
}
