import FoundationEssentials
import LedgerCore
import Synchronization
import TestSupport
import Testing

@testable import Vault

/// Packs that hold erased versions beside others.
@Suite("Packs without what was erased") struct CompactionTests {
    @Test func survivingVersionsMoveToANewPack() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random)
        defer { stage.remove() }
        let before = try stage.fixture.files("providers")
        let old = try stage.vault.locate(stage.versions[0].locator).locations[0].pack
        try await stage.erase(1)
        let after = try stage.fixture.files("providers")
        #expect(after.count == 6 && Set(after).isDisjoint(with: before))
        #expect(try stage.fixture.files("cache").count == 1)
        for number in [0, 2] {
            try await stage.vault.expect(stage.versions[number])
            #expect(try stage.vault.locate(stage.versions[number].locator).locations[0].pack != old)
        }
        // Also from fragments, and for whoever opens it next.
        try stage.fixture.empty("cache")
        try await stage.vault.expect(stage.versions[2])
        stage.vault.close()
        let inspector = try stage.fixture.inspector()
        #expect(inspector.inspectCatalogue() == [])
        #expect(await inspector.inspectFragments() == [])
        try stage.fixture.delete("index/locations")
        let rebuilt = try stage.fixture.open()
        defer { rebuilt.close() }
        for number in [0, 2] { try await rebuilt.expect(stage.versions[number]) }
        #expect(try rebuilt.remains(of: [stage.versions[1].locator]) == [])
    }

    @Test func fullyErasedPackIsDeleted() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random, count: 1)
        defer { stage.remove() }
        try await stage.erase(0)
        #expect(try stage.fixture.files("providers") == [])
        #expect(try stage.fixture.files("cache") == [])
    }

    /// Keys that go while the rest of their pack is written anew take their versions with them.
    @Test func anErasureBesideAnotherLeavesNothing() async throws {
        var random = SeededGenerator(announcing: #function)
        let trap = Fixture.Trap()
        var fixture = Fixture()
        defer { fixture.remove() }
        fixture.configuration.providers = fixture.configuration.providers.map {
            WatchedProvider(base: $0, trap: trap)
        }
        let vault = try fixture.open()
        defer { vault.close() }
        let versions = try (0..<3).map { _ in try random.version(vault.own(), size: 900) }
        _ = try await vault.put(versions)
        let locators = versions.map(\.locator)
        let first = try vault.destroyKeys(
            of: [locators[0]], for: ErasedStage.erasure, plan: [])
        // With the first fragment of the new pack.
        trap.set(after: 0) {
            _ = try vault.destroyKeys(of: [locators[1]], for: .sha256([2]), plan: [])
        }
        #expect(try await vault.removeBytes(of: first))
        #expect(trap.hasSprung)
        try vault.finish(first)
        let second = try #require(try vault.begunErasures().first)
        #expect(try await vault.removeBytes(of: second))
        #expect(try vault.remains(of: locators) == [locators[2]])
        #expect(try fixture.files("providers").count == 6)
        try await vault.expect(versions[2])
    }

    /// Whoever looked a version up before its pack was replaced reads it all the same.
    @Test func inFlightReadSurvivesCompaction() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random, size: 200_000)
        defer { stage.remove() }
        let vault = stage.vault
        let version = stage.versions[2]
        let located = try vault.locate(version.locator)
        let stream = try vault.openStream(version.locator, 70_000..<199_000)
        let erased = try vault.locate(stage.versions[1].locator).locations[0].content.range
        try await stage.erase(1)
        let location = located.locations[0]
        var content: [UInt8] = []
        let sidecar = try await vault.withPack(location.pack) { source in
            content = []
            return try Vault.open(location, RunKeys(located.keys), source, into: &content)
        }
        #expect(content == version.content && sidecar == version.sidecar)
        var streamed: [UInt8] = []
        for try await piece in stream { streamed += piece }
        #expect(streamed == Array(version.content[70_000..<199_000]))
        // Of the erased one there is nothing to read.
        let gone = try #require(vault.moves.find(location.pack))
        #expect(throws: VaultError.self) { try gone.range(erased) }
    }

    /// A crash after the new pack's fragments were written, and before the catalogue knew it.
    @Test func aPackThatWasNotYetInPlaceIsSweptAway() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random)
        defer { stage.remove() }
        let before = try stage.fixture.files("providers")
        var builder = PackBuilder()
        let keys = try #require(try stage.vault.keystore.slot(stage.versions[0].locator)).keys
        builder.add(try SealedRuns(stage.versions[0], keys))
        _ = try await stage.vault.spread(builder.finish(stage.vault.keys))
        #expect(try stage.fixture.files("providers").count == before.count + 6)
        stage.vault.close()
        let reopened = try stage.fixture.open()
        defer { reopened.close() }
        #expect(reopened.needsSweep)
        var sweep = FragmentSweep(reopened)
        while !sweep.isDone { _ = try await sweep.step() }
        #expect(try stage.fixture.files("providers") == before)
        try await reopened.expect(stage.versions[0])
    }

    /// The catalogue has the new pack, and the lookup store fails before it does: what the
    /// catalogue names stays.
    @Test func aLookupStoreThatFailsCostsNothing() async throws {
        final class Fault: Sendable {
            let pending = Mutex<[@Sendable () -> Void]>([])
        }
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random)
        defer { stage.remove() }
        stage.vault.close()
        let fault = Fault()
        let signer = stage.fixture.signer
        let vault = try Vault(
            stage.fixture.configuration, storageRootKey: stage.fixture.root,
            signer: CatalogueSigner(
                sign: {
                    fault.pending.withLock { $0.popLast() }?()
                    return try signer.sign($0)
                }, verify: signer.verify))
        let work = try vault.destroyKeys(
            of: [stage.versions[1].locator], for: ErasedStage.erasure, plan: [])
        fault.pending.withLock { $0.append { vault.catalogue.close() } }
        await #expect(throws: (any Error).self) { try await vault.removeBytes(of: work) }
        vault.close()

        let next = try stage.fixture.open()
        defer { next.close() }
        let begun = try #require(try next.begunErasures().first)
        #expect(try await next.removeBytes(of: begun))
        try stage.fixture.empty("cache")
        for number in [0, 2] { try await next.expect(stage.versions[number]) }
        #expect(try next.remains(of: [stage.versions[1].locator]) == [])
    }

    /// A node that stops does not wait until all packs are gone; the next start goes on.
    @Test func aCancelledRemovalEndsSoon() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random)
        defer { stage.remove() }
        let before = try stage.fixture.files("providers")
        let work = try stage.vault.destroyKeys(
            of: [stage.versions[1].locator], for: ErasedStage.erasure, plan: [])
        let isCut = await withTaskGroup(of: Bool.self) { group in
            group.cancelAll()
            group.addTask { (try? await stage.vault.removeBytes(of: work)) == nil }
            return await group.next()
        }
        #expect(isCut == true)
        #expect(try stage.fixture.files("providers") == before)
        #expect(try await stage.vault.removeBytes(of: work))
    }

    /// A pack that cannot be put together may come back with its providers, for what else is in it.
    @Test func aLostPackHoldsUpNoOther() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        defer { vault.close() }
        let versions = try (0..<4).map { _ in try random.version(vault.own(), size: 10) }
        for pair in [versions[..<2], versions[2...]] { _ = try await vault.put(Array(pair)) }
        let packs = try vault.packs(of: versions)
        let lost = try vault.catalogue.record(of: packs[0])
        vault.cache.remove(lost.pack)
        for index in 0..<3 {
            try await vault.fragments.provider(lost.fragments[index])?.delete(lost.name(index))
        }
        let work = try vault.destroyKeys(
            of: [versions[0].locator, versions[2].locator], for: ErasedStage.erasure, plan: [])
        await #expect(throws: VaultError.self) { try await vault.removeBytes(of: work) }
        #expect(try vault.catalogue.keeps(packs[0]) && !vault.catalogue.keeps(packs[1]))
        try await vault.expect(versions[3])
    }

    /// A failing backend is waited for once, not once per pack.
    @Test func backendThatRefusesDeletesIsTriedOncePerPass() async throws {
        var random = SeededGenerator(announcing: #function)
        let trap = Fixture.Trap()
        var fixture = Fixture()
        defer { fixture.remove() }
        fixture.configuration.providers[2] = WatchedProvider(
            base: fixture.configuration.providers[2], trap: trap)
        let vault = try fixture.open()
        defer { vault.close() }
        let versions = try (0..<4).map { _ in try random.version(vault.own(), size: 10) }
        for version in versions { _ = try await vault.put([version]) }
        let work = try vault.destroyKeys(
            of: versions.map(\.locator), for: ErasedStage.erasure, plan: [])
        @Sendable func refuse() throws {
            trap.set(after: 0, refuse)
            throw VaultError.away(place: "provider 3", reason: "busy")
        }
        trap.set(after: 0, refuse)
        #expect(try await !vault.removeBytes(of: work))
        #expect(vault.providers[2].failures == 1)
        #expect(try fixture.files("providers").count == 4)
        trap.set(after: .max) {}
        #expect(try await vault.removeBytes(of: work))
        #expect(try fixture.files("providers") == [])
    }
}
