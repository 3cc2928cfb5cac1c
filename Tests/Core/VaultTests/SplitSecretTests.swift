import Testing
@testable import Vault
@testable import VaultSharing

@Suite("Secrets in parts")
struct SplitSecretTests {
    private func secret() -> [UInt8] { (0..<32).map { _ in UInt8.random(in: 0...255) } }

    @Test(arguments: [(2, 3), (2, 5), (3, 5), (4, 5), (2, 16), (15, 16)])
    func anyThatAreEnoughGiveItBackAndFewerDoNot(_ threshold: Int, _ count: Int) throws {
        for _ in 0..<40 {
            let secret = secret()
            let parts = try SplitSecret.split(secret, into: count, threshold: threshold)
            #expect(parts.map(\.number) == Array(1...UInt8(count)))
            let some = Array(parts.shuffled().prefix(threshold))
            #expect(try SplitSecret.combine(some) == secret)
            #expect(try SplitSecret.combine(Array(some.dropLast())) != secret)
            #expect(try SplitSecret.combine(parts) == secret)
        }
    }

    /// With the library's own source of randomness, or none, two splits would be alike, or parts
    /// would show the secret.
    @Test func partsAreDrawnAnewEachTime() throws {
        let secret = [UInt8](repeating: 0, count: 32)
        var seen: Set<[UInt8]> = []
        for _ in 0..<20 {
            for part in try SplitSecret.split(secret, into: 3, threshold: 2) {
                #expect(seen.insert(part.bytes).inserted)
                #expect(Set(part.bytes).count > 8)
            }
        }
    }

    @Test func anAlteredPartGivesAnotherSecret() throws {
        let secret = secret()
        var parts = try SplitSecret.split(secret, into: 3, threshold: 2)
        var bytes = parts[1].bytes
        bytes[7] ^= 1
        parts[1] = SplitSecret.Part(number: parts[1].number, bytes: bytes)
        #expect(try SplitSecret.combine(Array(parts[0...1])) != secret)
        #expect(try SplitSecret.combine([parts[0], parts[2]]) == secret)
    }

    @Test(arguments: [(1, 3), (3, 3), (0, 0), (2, 17), (4, 3), (-1, 5)])
    func whatProtectsNobodyIsRefused(_ threshold: Int, _ count: Int) {
        #expect(throws: VaultError.self) {
            try SplitSecret.split([1, 2, 3], into: count, threshold: threshold)
        }
    }

    @Test func whatAreNoPartsOfOneSecretIsRefused() throws {
        let parts = try SplitSecret.split(secret(), into: 3, threshold: 2)
        let short = SplitSecret.Part(number: 3, bytes: [1])
        let zero = SplitSecret.Part(number: 0, bytes: parts[0].bytes)
        for wrong in [[], [parts[0], parts[0]], [parts[0], short], [parts[0], zero]] {
            #expect(throws: VaultError.self) { try SplitSecret.combine(wrong) }
        }
    }
}
