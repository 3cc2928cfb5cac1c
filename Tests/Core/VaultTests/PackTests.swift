import Crypto
import LedgerCore
import TestSupport
import Testing

@testable import Vault

/// What a pack shows to whoever has no key.
@Suite("Packs") struct PackTests {
    private let keys = StorageKeys(root: SymmetricKey(size: .bits256))

    private func pack(_ size: Int, _ random: inout SeededGenerator) throws -> Pack {
        let compartment = KeyScope(
            patient: nil, sensitivityClass: 0, subject: Identifier(using: &random),
            handle: Identifier(using: &random), epoch: 1)
        let version = try random.version(compartment, size: size, sidecar: 90)
        var builder = PackBuilder()
        builder.add(try SealedRuns(version, VersionKeys(secret: version.secret)))
        return try builder.finish(keys)
    }

    @Test func itsSizeIsRoundedAndNothingTellsHowFar() throws {
        var random = SeededGenerator(announcing: #function)
        var sizes: Set<Int> = []
        for size in 3_000..<3_100 {
            let pack = try pack(size, &random)
            sizes.insert(pack.bytes.count)
            let opened = try Pack(opening: pack.bytes, id: pack.id, keys: keys)
            #expect(opened.entries.map(\.plaintextSize) == [size, 90])
            // Neither padding nor numbers in the clear: between head and end all looks random.
            let sealed = pack.bytes.dropFirst(Pack.headBytes).dropLast(8)
            let zeros = sealed.split { $0 != 0 }.map(\.count).max() ?? 0
            #expect(zeros < 6, "\(zeros) zeros in a pack of \(size) bytes")
        }
        #expect(sizes.count <= 2 && sizes.allSatisfy { Padme.padded($0) == $0 }, "\(sizes)")
    }

    /// Large files are cut into packs that nobody tells apart, and that cost next to nothing more.
    @Test func fullPacksAreAlike() throws {
        var random = SeededGenerator(announcing: #function)
        let content = [UInt8](repeating: 7, count: Limits.packPlaintextBytes)
        for (number, isFinal) in [(0, false), (200, false), (70_000, true)] {
            var builder = PackBuilder(capacity: content.count)
            try builder.addSegment(
                content[...], locator: Identifier(using: &random), segment: UInt32(number),
                isFinal: isFinal, dataKey: SymmetricKey(size: .bits256))
            let pack = try builder.finish(keys)
            #expect(pack.bytes.count == Limits.packPlaintextBytes + Limits.packFramingBytes)
            let opened = try Pack(opening: pack.bytes, id: pack.id, keys: keys)
            #expect(opened.entries == pack.entries && opened.entries.count == 1)
        }
    }
}
