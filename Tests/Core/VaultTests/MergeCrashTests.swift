import FoundationEssentials
import LedgerCore
import TestSupport
import Testing

@testable import Vault

/// Merging under crashes and concurrent operations.
@Suite("Merging through crashes", .ownThreads)
struct MergeCrashTests {
    /// A process that is killed at any call to a provider while packs are merged and removed: all
    /// that was acknowledged reads, nothing erased does, and nothing is left over.
    @Test func aKillAnywhereLosesNothingAndBringsNothingBack() async throws {
        for await item in Soak.cases(usual: 3, long: 5_000, seconds: 60) {
            try await check(item)
        }
    }

    private func check(_ item: SeededCase) async throws {
        var random = item.random
        let trap = Fixture.Trap()
        var fixture = Fixture()
        // Copying the image delays one write, which a put would otherwise give up on.
        fixture.configuration.durableMargin = 2
        let image = fixture.elsewhere()
        defer {
            fixture.remove()
            image.remove()
        }
        fixture.configuration.providers = fixture.configuration.providers.map {
            WatchedProvider(base: $0, trap: trap)
        }
        let vault = try fixture.open()
        var versions: [VersionToSeal] = []
        for _ in 0..<Int.random(in: 2...6, using: &random) {
            let group = try (0..<Int.random(in: 1...3, using: &random)).map { _ in
                try random.version(vault.own(), size: .random(in: 0...3_000, using: &random))
            }
            _ = try await vault.put(group)
            versions += group
        }
        let packs = try vault.packs(of: versions)
        // Perhaps one is erased: its bytes go before the merge, or after the restart.
        var erased: [VersionToSeal] = []
        if Bool.random(using: &random) {
            erased = [versions.remove(at: .random(in: versions.indices, using: &random))]
            let work = try vault.destroyKeys(
                of: erased.map(\.locator), for: ErasedStage.erasure, plan: [])
            if Bool.random(using: &random) {
                #expect(try await vault.removeBytes(of: work), "\(item)")
                try vault.finish(work)
            }
        }
        // Six calls write the new pack, the others remove the old ones.
        let calls = Int.random(in: 0...6 * (packs.count + 1), using: &random)
        trap.set(after: calls) { [fixture] in fixture.image(to: image) }
        let kept = try vault.packs(of: versions)
        try await vault.merge(kept, into: vault.fragments)
        #expect(try await vault.removeReplaced(), "\(item)")
        if !trap.hasSprung { fixture.image(to: image) }
        vault.close()
        for place in [image, fixture] { try await settle(place, versions, erased, item) }
    }

    /// Opens a vault, does what a node does after a start, and looks at everything.
    private func settle(
        _ fixture: Fixture, _ versions: [VersionToSeal], _ erased: [VersionToSeal],
        _ item: SeededCase
    ) async throws {
        let vault = try fixture.open()
        for version in versions { try await vault.expect(version) }
        for version in erased {
            await #expect(throws: VaultError.unknown(locator: version.locator), "\(item)") {
                try await vault.open(version.locator)
            }
        }
        for work in try vault.begunErasures() {
            #expect(try await vault.removeBytes(of: work), "\(item)")
            try vault.finish(work)
        }
        if vault.needsSweep {
            var sweep = FragmentSweep(vault)
            repeat { _ = try await sweep.step() } while sweep.isLooking
            #expect(sweep.isDone, "\(item)")
        }
        #expect(try await vault.removeReplaced(), "\(item)")
        #expect(try vault.remains(of: erased.map(\.locator)) == [], "\(item)")
        let packs = try vault.packs(of: versions)
        #expect(try fixture.files("providers").count == packs.count * 6, "\(item)")
        try fixture.empty("cache")
        for version in versions { try await vault.expect(version) }
        vault.close()
        let inspector = try fixture.inspector()
        #expect(inspector.inspectCatalogue() == [], "\(item)")
        #expect(await inspector.inspectFragments() == [], "\(item)")
    }

    /// Reads, writes and erasures run during merges.
    @Test(arguments: [false, true]) func mergesRunConcurrently(journals: Bool) async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open(journals: journals)
        let compartment = try vault.own()
        let versions = try (0..<20).map { _ in try random.version(compartment, size: 2_000) }
        for version in versions { _ = try await vault.put([version]) }
        let erased = versions[..<4]
        let kept = versions[4...]
        let more = try (0..<10).map { _ in try random.version(compartment, size: 500) }
        let seeds = (0..<6).map { _ in random.next() }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                for seed in seeds {
                    var random = SeededGenerator(seed: seed)
                    let some = versions.shuffled(using: &random).prefix(12)
                    try await vault.merge(vault.packs(of: Array(some)), into: vault.fragments)
                    #expect(try await vault.removeReplaced())
                }
            }
            group.addTask {
                for version in erased {
                    let name = LedgerCore.Digest.sha256(version.locator.bytes)
                    let work = try vault.destroyKeys(of: [version.locator], for: name, plan: [])
                    #expect(try await vault.removeBytes(of: work))
                    try vault.finish(work)
                }
            }
            group.addTask { for version in more { _ = try await vault.put([version]) } }
            group.addTask {
                for _ in 0..<10 { for version in kept { try await vault.expect(version) } }
            }
            try await group.waitForAll()
        }
        #expect(try await vault.removeReplaced())
        #expect(try vault.remains(of: erased.map(\.locator)) == [])
        for version in kept + more { try await vault.expect(version) }
        vault.close()
        let inspector = try fixture.inspector()
        #expect(inspector.inspectCatalogue() == [])
        #expect(await inspector.inspectFragments() == [])
    }
}
