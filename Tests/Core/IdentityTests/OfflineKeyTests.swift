import Foundation
import LedgerCore
import Testing

@testable import Identity

@Suite struct OfflineKeyTests {
    @Test func whatIsSealedToItOpensWithWhatLayInTheSafe() throws {
        let folder = try TemporaryFolder()
        let path = folder.file("safe.key")
        let key = try OfflineKey.generate()
        try key.write(to: path)
        let machine = try OfflinePublicKey(bytes: key.publicKey.bytes, path: "offline.pub")
        let sealed = try EscrowSeal.seal(Array("keys".utf8), to: machine.key, context: [1])
        let read = try OfflineKey.read(path)
        #expect(EscrowSeal.open(sealed, with: read.key, context: [1]) == Array("keys".utf8))
        // For something else, with another key, altered or cut: nothing.
        #expect(EscrowSeal.open(sealed, with: read.key, context: [2]) == nil)
        let other = try OfflineKey.generate()
        #expect(EscrowSeal.open(sealed, with: other.key, context: [1]) == nil)
        for place in [0, 1_119, 1_120, sealed.count - 1] {
            var altered = sealed
            altered[place] ^= 1
            #expect(EscrowSeal.open(altered, with: read.key, context: [1]) == nil)
        }
        for count in [0, 1_119, 1_120, sealed.count - 1] {
            #expect(EscrowSeal.open(Array(sealed[..<count]), with: read.key, context: [1]) == nil)
        }
        #expect { try key.write(to: path) } throws: { code($0, .exists) }
    }

    /// It may have been typed from paper.
    @Test func aMistypedCharacterIsNoticed() throws {
        let folder = try TemporaryFolder()
        try OfflineKey.generate().write(to: folder.file("safe.key"))
        let bytes = try Data(contentsOf: URL(filePath: folder.file("safe.key")))
        for place in stride(from: 0, to: bytes.count, by: 3) {
            var altered = [UInt8](bytes)
            altered[place] = altered[place] == 0x41 ? 0x42 : 0x41
            let path = try folder.write(altered, "typed-\(place).key")
            #expect(throws: KeyFileError.self) { try OfflineKey.read(path) }
        }
    }

    /// Neither half is taken for the other one.
    @Test func theHalvesAreNotMixedUp() throws {
        let folder = try TemporaryFolder()
        let key = try OfflineKey.generate()
        let path = try folder.write(key.publicKey.bytes, "offline.pub")
        #expect { try OfflineKey.read(path) } throws: { code($0, .wrongKind) }
        try key.write(to: folder.file("safe.key"))
        let secret = [UInt8](try Data(contentsOf: URL(filePath: folder.file("safe.key"))))
        #expect { try OfflinePublicKey(bytes: secret, path: "p") } throws: { code($0, .wrongKind) }
        #expect("\(key)" == "an offline key")
    }
}
