import Crypto
import LedgerCore
import TestSupport
import Testing

import struct LedgerCore.Digest

/// However the parts of a digest are gathered, it is over the same bytes.
@Suite struct DigestInputTests {
    @Test(arguments: [0, 1, 32, 900, 1_000, 1_010, 1_024, 5_000])
    func oneLongOrShortPart(size: Int) {
        var random = SeededGenerator(seed: UInt64(size))
        let part = random.bytes(size)
        let expected = Digest.sha256(Array("cairn/v1/intent".utf8) + [0] + part)
        #expect(Domain.intent.digest(part) == expected)
        #expect(Domain.intent.digest(part, []) == expected)
    }

    /// Lengths between the parts, big-endian; that of a removal is one that no value has.
    @Test func stateWritesOfAnySize() {
        var random = SeededGenerator(seed: 7)
        for count in [0, 1, 3, 200, 400] {
            var writes = (0..<count).map { number in
                StateWrite(
                    key: random.bytes(number % 40),
                    value: number % 5 == 0 ? nil : random.bytes(number % 7 == 0 ? 0 : number))
            }
            if count == 3 { writes[1] = StateWrite(key: [1], value: random.bytes(40_000)) }
            var bytes = Array("cairn/v1/state-writes".utf8) + [0]
            for write in writes {
                bytes += big(UInt32(write.key.count)) + write.key
                bytes += big(write.value.map { UInt32($0.count) } ?? .max) + (write.value ?? [])
            }
            #expect(StateWrite.digest(of: writes) == .sha256(bytes), "\(count) writes")
        }
    }

    private func big(_ number: UInt32) -> [UInt8] {
        withUnsafeBytes(of: number.bigEndian) { [UInt8]($0) }
    }
}
