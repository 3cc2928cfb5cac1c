import CryptoExtras
import LedgerCore
import Testing
@testable import Vault
@testable import VaultSharing

/// Parts made by others: test vectors of SLIP-39, as SatoshiLabs publish them with
/// python-shamir-mnemonic (MIT). Set down are the numbers that their words stand for; all vectors
/// have the passphrase "TREZOR".
@Suite("Published parts of secrets")
struct PublishedPartsTests {
    struct Vector: Sendable {
        let identifier: UInt16
        let exponent: Int
        /// Parts of the secret, each in parts itself, by number.
        let groups: [UInt8: [UInt8: String]]
        let master: String
    }

    static let vectors = [
        // "Basic sharing 2-of-3", 128 and 256 bits.
        Vector(
            identifier: 25_653, exponent: 2,
            groups: [
                0: [
                    0: "06ab48fef4bedc8ce58baeef0a73f76e", 2: "08fb14b66e692e25dfe2edf53289ed62",
                ]
            ], master: "b43ceb7e57a0ea8766221624d01b0864"),
        Vector(
            identifier: 14_279, exponent: 2,
            groups: [
                0: [
                    1: "19e366e9b2e34851e52132c31c2b2c957321bf5ce6c9c1410ea1ddf5fef92c27",
                    2: "81e5473f4b7f66094f888d2f98fe0ded6a692dc72c65dc498d6e28bee6ebdfcc",
                ]
            ], master: "c938b319067687e990e05e0da0ecce1278f75ff58d9853f19dcaeed5de104aae"),
        // "Threshold number of groups and members in each group", 128 bits.
        Vector(
            identifier: 9_497, exponent: 0,
            groups: [
                2: [
                    0: "9e6afad0e741c8c1c65b2785a942808a", 2: "fc119ebfe32da3d688dc1f26c22c7ffc",
                    4: "90f25bc998346d039203971999669e96",
                ],
                3: [
                    0: "44e95c567b0b73d470f78e2cc4f206ee", 4: "a0c12ed2cc2adeb32ccebec07a3c1b3a",
                ],
            ], master: "7c3397a292a5941682d7a4ae2d898d11"),
    ]

    @Test(arguments: vectors)
    func sharesCombineToThePublishedSecret(_ vector: Vector) throws {
        var parts: [UInt8: [UInt8]] = [:]
        for (number, group) in vector.groups {
            parts[number] = try combine(
                group.mapValues { try #require(Hex.decode($0)) })
        }
        // One group alone is the secret itself.
        let sealed = try parts.count == 1 ? #require(parts.values.first) : combine(parts)
        #expect(Hex.encode(try open(sealed, vector)) == vector.master)
    }

    /// SLIP-39 counts in the field of AES, x⁸ + x⁴ + x³ + x + 1, and has the secret at 255;
    /// libgfshare in that of x⁸ + x⁴ + x³ + x² + 1, with the secret at 0. There is one field of 256
    /// elements: these are the powers of x in the other's terms, and a byte is a sum of them.
    private static let powers: [UInt8] = [0x01, 0x03, 0x05, 0x0f, 0x11, 0x33, 0x55, 0xff]
    private static let there: [UInt8] = (0...UInt8.max).map { byte in
        powers.indices.reduce(0) { byte >> $1 & 1 == 1 ? $0 ^ powers[$1] : $0 }
    }

    private func combine(_ parts: [UInt8: [UInt8]]) throws -> [UInt8] {
        let secret = try SplitSecret.combine(
            parts.map { number, bytes in
                SplitSecret.Part(
                    number: Self.there[Int(number ^ 255)],
                    bytes: bytes.map { Self.there[Int($0)] })
            })
        return try secret.map { UInt8(try #require(Self.there.firstIndex(of: $0))) }
    }

    /// What SLIP-39 puts into parts is the master secret under a passphrase: four Feistel rounds.
    private func open(_ sealed: [UInt8], _ vector: Vector) throws -> [UInt8] {
        var left = Array(sealed.prefix(sealed.count / 2))
        var right = Array(sealed.suffix(sealed.count / 2))
        let identifier = [UInt8(vector.identifier >> 8), UInt8(vector.identifier & 255)]
        for round in (0...UInt8(3)).reversed() {
            let key = try KDF.Insecure.PBKDF2.deriveKey(
                from: [round] + Array("TREZOR".utf8),
                salt: Array("shamir".utf8) + identifier + right, using: .sha256,
                outputByteCount: right.count, unsafeUncheckedRounds: 2_500 << vector.exponent)
            let mixed = key.withUnsafeBytes { bytes in zip(left, bytes).map { $0 ^ $1 } }
            left = right
            right = mixed
        }
        return right + left
    }
}
