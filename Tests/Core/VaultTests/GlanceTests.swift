import Glibc
import LedgerCore
import TestSupport
import Testing

@testable import Vault

/// Small parts of files that no copy is kept of.
@Suite("Small ranges without the rest", .ownThreads)
struct GlanceTests {
    private func read(_ vault: Vault, _ locator: Identifier, _ range: Range<Int>) async throws
        -> [UInt8]
    {
        var bytes: [UInt8] = []
        for try await piece in try vault.openStream(locator, range) { bytes += piece }
        return bytes
    }

    /// Where only the fragment is left that holds a range, that range is read and no other; whoever
    /// comes again wants the pack.
    @Test func aRangeTakesOnlyTheFragmentsThatHoldIt() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = try Fixture.caching()
        defer { fixture.remove() }
        let vault = try fixture.open()
        let version = try random.version(vault.own(), size: 4 << 20)
        _ = try await vault.put([version])
        let pack = try vault.locate(version.locator).locations[0].pack
        let record = try vault.catalogue.record(of: pack)
        // The salt lies in the first one, the range in the third.
        let range = (2 << 20) + 200_000..<(2 << 20) + 200_100
        var lost: [String: [UInt8]] = [:]
        for index in [1, 3, 4, 5] {
            let provider = try #require(vault.fragments.provider(record.fragments[index]))
            let path = provider.file(record.name(index))
            lost[path] = try Posix.read(path, sizeMax: .max)
            try Posix.remove(path)
        }
        try fixture.empty("cache")
        #expect(try await read(vault, version.locator, range) == Array(version.content[range]))
        #expect(!vault.cache.holds(pack))
        await #expect(throws: (any Error).self) {
            try await read(vault, version.locator, range)
        }
        for (path, bytes) in lost {
            let file = try Posix.openFile(path, O_WRONLY | O_CREAT)
            try file.write(bytes[...], at: 0)
        }
        #expect(try await read(vault, version.locator, range) == Array(version.content[range]))
        #expect(vault.cache.holds(pack))
        vault.close()
    }

    /// A fragment with other bytes does not mislead a small range either.
    @Test func whatWasAlteredIsReadFromTheOthers() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        let version = try random.version(vault.own(), size: 4 << 20)
        _ = try await vault.put([version])
        let pack = try vault.locate(version.locator).locations[0].pack
        let record = try vault.catalogue.record(of: pack)
        let provider = try #require(vault.fragments.provider(record.fragments[0]))
        let path = provider.file(record.name(0))
        var bytes = try Posix.read(path, sizeMax: .max) ?? []
        for place in stride(from: 1_000, to: bytes.count, by: 1_000) { bytes[place] ^= 4 }
        try Posix.openFile(path, O_WRONLY).write(bytes[...], at: 0)
        try fixture.empty("cache")
        #expect(
            try await read(vault, version.locator, 5_000..<70_000)
                == Array(version.content[5_000..<70_000]))
        vault.close()
    }
}
