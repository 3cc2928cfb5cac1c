import FoundationEssentials
import LedgerCore
import TestSupport
import Testing

@testable import Vault

/// Fragments that the catalogue does not name.
@Suite("Sweeping fragments", .ownThreads)
struct SweepTests {
    private func sweep(_ vault: Vault) async throws -> Int {
        var sweep = FragmentSweep(vault)
        var removed = 0
        repeat { removed += try await sweep.step() } while sweep.isLooking
        return removed
    }

    /// An upload cut off by the end of its process; its first pack is spread.
    private func cutOff(_ fixture: Fixture, _ random: inout SeededGenerator) async throws {
        let vault = try fixture.open()
        let upload = try vault.beginUpload(
            locator: Identifier(using: &random), compartment: vault.own(),
            secret: try random.digest())
        let before = try fixture.files("providers").count
        try await upload.append(random.bytes(9 << 20))
        try await fixture.waitForFragments(before + 6)
        vault.close()
    }

    /// A failed read must not pass for "not in the catalogue": the caller would delete the data.
    @Test func anUnreadableCatalogueLosesNothing() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        defer { vault.close() }
        var builder = PackBuilder()
        let version = try random.version(vault.own(), size: 1_000)
        builder.add(try SealedRuns(version, VersionKeys(secret: version.secret)))
        let record = try await vault.spread(builder.finish(vault.keys))
        _ = try vault.catalogue.append([record])
        #expect(try vault.catalogue.containsWhole(version.locator))
        vault.catalogue.close()
        #expect(throws: (any Error).self) { try vault.catalogue.containsWhole(version.locator) }
        await vault.undo([record], slots: [])
        #expect(try fixture.files("providers").count == 6)
    }

    /// The catalogue's disk was full after the first of two packs.
    @Test func whatDidNotComeIntoTheCatalogueGoes() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        var records: [PackRecord] = []
        for _ in 0..<2 {
            var builder = PackBuilder()
            let version = try random.version(vault.own(), size: 1_000)
            builder.add(try SealedRuns(version, VersionKeys(secret: version.secret)))
            records.append(try await vault.spread(builder.finish(vault.keys)))
        }
        _ = try vault.catalogue.append([records[0]])
        await vault.undo(records, slots: [])
        #expect(vault.needsSweep)
        #expect(try await sweep(vault) == 6)
        #expect(try fixture.files("providers").count == 6)
        vault.close()
    }

    @Test func anUploadThatWasCutOffGoesAndOthersStay() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let first = try fixture.open()
        #expect(!first.needsSweep)
        let kept = try random.version(first.own(), size: 1000)
        _ = try await first.put([kept])
        let before = try fixture.files("providers")
        first.close()
        try await cutOff(fixture, &random)
        #expect(try fixture.files("providers").count == before.count + 6)

        let vault = try fixture.open()
        #expect(vault.needsSweep)
        // An upload under way meanwhile is no orphan.
        let version = try random.version(vault.own(), size: 9 << 20)
        let upload = try vault.beginUpload(
            locator: version.locator, compartment: vault.own(), secret: version.secret)
        try await upload.append(version.content)
        #expect(try await sweep(vault) == 6)
        #expect(!vault.needsSweep)
        _ = try await upload.seal(sidecar: version.sidecar)
        try await upload.finish()
        #expect(try await sweep(vault) == 0)
        try fixture.empty("cache")
        try await vault.expect(version)
        try await vault.expect(kept)
        vault.close()
        let reopened = try fixture.open()
        #expect(!reopened.needsSweep)
        reopened.close()
        #expect(try await fixture.inspector().inspectFragments() == [])
    }

    /// Few enough fragments that nobody can open the pack; not while a provider is away.
    @Test func aPackThatWasNeverWholeGoes() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        try await cutOff(fixture, &random)
        for file in try fixture.files("providers").prefix(3) { try fixture.delete(file) }
        let vault = try fixture.open()
        try fixture.delete("providers/6")
        #expect(try await sweep(vault) == 0)
        try Posix.makeDirectories("\(fixture.directory)/providers/6")
        let left = try fixture.files("providers").count
        #expect(try await sweep(vault) == left)
        #expect(try fixture.files("providers") == [])
        vault.close()
    }

    /// Nor while a provider's names cannot be read.
    @Test func whatCannotBeReadWasNotSeen() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        try await cutOff(fixture, &random)
        for file in try fixture.files("providers").prefix(3) { try fixture.delete(file) }
        let vault = try fixture.open()
        defer { vault.close() }
        // A file in the place of a folder.
        let folders = try Posix.names(in: "\(fixture.directory)/providers/6")
        let free = try #require(["00", "01"].first { !folders.contains($0) })
        try fixture.write("providers/6/\(free)", [])
        let before = try fixture.files("providers")
        var sweep = FragmentSweep(vault)
        var removed = 0
        for _ in 0..<3 { removed += (try? await sweep.step()) ?? 0 }
        #expect(removed == 0 && !sweep.isDone)
        #expect(try fixture.files("providers") == before)
    }

    /// With little memory a sweep sees a pack's fragments one by one: it decides about none of them
    /// before it has seen all.
    @Test(arguments: 1...3)
    func aPackIsNotJudgedByAPartOfItsFragments(_ packsMax: Int) async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        for _ in 0..<3 { _ = try await vault.put([try random.version(vault.own(), size: 10)]) }
        vault.close()
        try fixture.delete("catalogue")
        try fixture.delete("index/locations")
        let empty = try fixture.open()
        var sweep = FragmentSweep(empty, packsMax: packsMax)
        repeat { #expect(try await sweep.step() == 0) } while sweep.isLooking
        #expect(try await sweep.step() == 0 && !sweep.isDone)
        #expect(try fixture.files("providers").count == 18)
        empty.close()
    }

    /// A catalogue that has lost its records does not cost the fragments of versions with keys.
    @Test func whatHasKeysStaysThoughTheCatalogueIsLost() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        let version = try random.version(vault.own(), size: 1000)
        _ = try await vault.put([version])
        vault.close()
        try fixture.delete("catalogue")
        try fixture.delete("index/locations")
        let empty = try fixture.open()
        #expect(try await sweep(empty) == 0)
        empty.close()
        try fixture.delete("catalogue")
        _ = try await CatalogueRebuild.run(
            fixture.configuration, storageRootKey: fixture.root, signer: fixture.signer)
        let rebuilt = try fixture.open()
        try await rebuilt.expect(version)
        rebuilt.close()
    }

    /// What a crash left between keys and catalogue goes once its window has ended.
    @Test func aPackWithoutRecordGoesWithItsKeys() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        let version = try random.version(vault.own(), size: 1000, endMs: 10)
        _ = try await vault.put([version])
        vault.close()
        try fixture.delete("catalogue")
        try fixture.delete("index/locations")
        let crashed = try fixture.open()
        #expect(try await sweep(crashed) == 0)
        try crashed.forget(crashed.takeEnded(before: 11, limit: 10))
        #expect(try await sweep(crashed) == 6)
        #expect(try fixture.files("providers") == [] && fixture.files("cache") == [])
        crashed.close()
    }
}
