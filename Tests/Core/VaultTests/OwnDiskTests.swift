import LedgerCore
import TestSupport
import Testing

@testable import Vault
@testable import VaultSharing

@Suite("Packs on the vault's own disk", .ownThreads)
struct OwnDiskTests {
    @Test func noCopyIsKeptAndAScrubRemovesAnOldOne() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        defer { vault.close() }
        let version = try random.version(vault.own(), size: 3_000)
        _ = try await vault.put([version])
        let before = try fixture.files("providers")
        for provider in 1...6 {
            try fixture.empty("providers/\(provider)")
            try await vault.expect(version)
            #expect(try fixture.files("providers") == before && fixture.files("cache") == [])
        }
        let pack = try vault.locate(version.locator).locations[0].pack
        vault.cache.put(pack, try await vault.fetch(pack))
        #expect(vault.cache.holds(pack))
        #expect(try await Scrubber(vault).finish().isWhole)
        #expect(!vault.cache.holds(pack))
    }

    @Test func damagedBytesAreRepairedBeforeTheyAreShared() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        defer { vault.close() }
        let version = try random.version(vault.own(), size: 3_000)
        _ = try await vault.put([version])
        let record = try vault.catalogue.record(of: vault.locate(version.locator).locations[0].pack)
        let path = "providers/\(record.fragments[1].provider)/\(FragmentPath.path(record.name(1)))"
        let good = try fixture.read(path)
        let segment = try await vault.segment(0, of: version.locator)
        var bad = good
        bad[100] ^= 1
        try fixture.write(path, bad)
        #expect(try await vault.segment(0, of: version.locator) == segment)
        #expect(try fixture.read(path) == good)
    }
}
