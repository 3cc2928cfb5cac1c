import Crypto
import LedgerCore
import TestSupport
import Testing

@Suite struct HMACKeyTests {
    @Test(arguments: [1, 32, 63, 64, 65, 200], [0, 1, 55, 56, 64, 1_000])
    func codesMatchSwiftCrypto(keyBytes: Int, messageBytes: Int) {
        var random = SeededGenerator(seed: UInt64(keyBytes + messageBytes))
        let secret = SymmetricKey(data: random.bytes(keyBytes))
        let message = random.bytes(messageBytes)
        let expected = Array(HMAC<SHA256>.authenticationCode(for: message, using: secret))
        let key = HMACKey(secret)
        // Twice: using a key must not change it.
        for _ in 0..<2 {
            let code = message.withUnsafeBytes { key.code(for: $0) }
            #expect(code.bytes == expected)
        }
    }

    /// Test cases 1 and 3 of RFC 5869, cut to 32 bytes.
    @Test func derivesThePublishedKeys() {
        let secret = SymmetricKey(data: [UInt8](repeating: 0x0b, count: 22))
        let salted = HMACKey(salt: Array(0...0x0c)).extract(secret).expand(info: Array(0xf0...0xf9))
        #expect("\(salted)" == "3cb25f25faacd57a90434f64d0362f2a2d2d0a90cf1a5a4c5db02d56ecc4c5bf")
        let plain = HMACKey.unsalted.extract(secret).expand(info: [])
        #expect("\(plain)" == "8da4e775a563c18f715f802a063c5a31b8a11f5c5ee1879ec3454e5f3c738d2d")
    }
}
