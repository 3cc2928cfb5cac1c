import FoundationEssentials
import LedgerCore
import TestSupport
import Testing

@testable import Vault

/// Many small packs become few large ones, and nobody notices.
@Suite("Merging packs", .ownThreads)
struct MergeTests {
    /// A vault with versions in packs of their own.
    private func filled(
        _ fixture: Fixture, _ random: inout SeededGenerator, count: Int = 12, size: Int = 900
    ) async throws -> (vault: Vault, versions: [VersionToSeal]) {
        let vault = try fixture.open()
        let compartment = try vault.own()
        let versions = try (0..<count).map { _ in try random.version(compartment, size: size) }
        for version in versions { _ = try await vault.put([version]) }
        return (vault, versions)
    }

    @Test func onePackTakesThePlaceOfMany() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = try Fixture.caching()
        defer { fixture.remove() }
        let (vault, versions) = try await filled(fixture, &random)
        let before = try fixture.files("providers")
        #expect(try await vault.merge(vault.packs(of: versions), into: vault.fragments))
        // What a backup may have names the old ones, until somebody says that none is made.
        #expect(Set(try fixture.files("providers")).isSuperset(of: before))
        #expect(vault.hasReplaced)
        #expect(try await vault.removeReplaced() && !vault.hasReplaced)
        let after = try fixture.files("providers")
        #expect(after.count == 6 && Set(after).isDisjoint(with: before))
        #expect(try fixture.files("cache").count == 1)
        #expect(try Set(vault.packs(of: versions)).count == 1 && vault.mergedPacks == 12)
        for version in versions { try await vault.expect(version) }
        try fixture.empty("cache")
        try await vault.expect(versions[5])
        vault.close()
        let inspector = try fixture.inspector()
        #expect(inspector.inspectCatalogue() == [])
        #expect(await inspector.inspectFragments() == [])
        var seen: Set<Identifier> = []
        try await inspector.inspectVersions(Set(versions.map(\.locator))) {
            if case .success = $1 { seen.insert($0) }
        }
        #expect(seen.count == versions.count)
        // The catalogue alone says the same.
        try fixture.delete("index/locations")
        let rebuilt = try fixture.open()
        for version in versions { try await rebuilt.expect(version) }
        rebuilt.close()
        #expect(inspector.inspectCatalogue() == [])
    }

    /// Whoever began to read before a merge, or two, ends well.
    @Test func readsInFlightGoOn() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let (vault, versions) = try await filled(fixture, &random, count: 4, size: 200_000)
        defer { vault.close() }
        let located = try vault.locate(versions[2].locator)
        let stream = try vault.openStream(versions[1].locator, 70_000..<199_000)
        for packs in [try vault.packs(of: Array(versions[..<3])), try vault.packs(of: versions)] {
            #expect(try await vault.merge(packs, into: vault.fragments))
            #expect(try await vault.removeReplaced())
        }
        var content: [UInt8] = []
        let location = located.locations[0]
        _ = try await vault.withPack(location.pack) { source in
            content = []
            return try Vault.open(location, RunKeys(located.keys), source, into: &content)
        }
        #expect(content == versions[2].content)
        var streamed: [UInt8] = []
        for try await piece in stream { streamed += piece }
        #expect(streamed == Array(versions[1].content[70_000..<199_000]))
        // Long afterwards, too: a stream looks where its next pack is.
        let moved = try vault.current(location)
        #expect(moved.pack != location.pack && moved.content.locator == versions[2].locator)
    }

    /// An erasure that comes while a pack is written anew stops that; nothing of the version is
    /// left, neither in the old pack nor in the one that never came to be.
    @Test func anErasureBesideAMergeLeavesNothing() async throws {
        var random = SeededGenerator(announcing: #function)
        let erasing = Fixture.Trap()
        var fixture = Fixture()
        defer { fixture.remove() }
        fixture.configuration.providers = fixture.configuration.providers.map {
            WatchedProvider(base: $0, trap: erasing)
        }
        let (vault, versions) = try await filled(fixture, &random)
        defer { vault.close() }
        let erased = versions[3].locator
        let location = try vault.locate(erased).locations[0]
        let sealed = try await vault.withPack(location.pack) {
            Array(try $0.read(location.content.range))
        }
        // With the first fragment of the new pack.
        erasing.set(after: 1) {
            _ = try vault.destroyKeys(of: [erased], for: ErasedStage.erasure, plan: [7])
        }
        #expect(try await !vault.merge(vault.packs(of: versions), into: vault.fragments))
        #expect(erasing.hasSprung)
        let work = try #require(try vault.begunErasures().first)
        #expect(try await vault.removeBytes(of: work))
        try vault.finish(work)
        #expect(try vault.remains(of: [erased]) == [])
        #expect(try fixture.holding(Array(sealed.prefix(200))) == [])
        #expect(try fixture.files("providers").count == 11 * 6)
        // The others are merged without it.
        let others = versions.filter { $0.locator != erased }
        #expect(try await vault.merge(vault.packs(of: others), into: vault.fragments))
        #expect(try await vault.removeReplaced())
        for version in others { try await vault.expect(version) }
        #expect(try fixture.files("providers").count == 6)
    }

    /// Packs that wait to be removed while a backup is made hold erased versions as well: their
    /// fragments stand in the erasure's list and go with it.
    @Test func anErasureAfterAMergeNamesWhatIsLeftOfTheOldPacks() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let (vault, versions) = try await filled(fixture, &random, count: 3)
        defer { vault.close() }
        let old = try fixture.files("providers")
        #expect(try await vault.merge(vault.packs(of: versions), into: vault.fragments))
        let work = try vault.destroyKeys(
            of: [versions[0].locator], for: ErasedStage.erasure, plan: [])
        // The old pack's and the new one's.
        #expect(work.fragments.reduce(0) { $0 + $1.names.count } == 12)
        #expect(try await vault.removeBytes(of: work))
        let after = try fixture.files("providers")
        #expect(after.count == 6 && Set(after).isDisjoint(with: old))
        for version in versions.dropFirst() { try await vault.expect(version) }
    }

    /// The segments of a large version never come together, nor does a pack that cannot be read
    /// hold up the others.
    @Test func mergeSkipsLargeVersionsAndUnreadablePacks() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let (vault, versions) = try await filled(fixture, &random, count: 3)
        defer { vault.close() }
        let large = try random.version(vault.own(), size: 9 << 20)
        _ = try await vault.put([large])
        let lost = try vault.catalogue.record(of: vault.packs(of: [versions[1]])[0])
        vault.cache.remove(lost.pack)
        for index in 0..<3 {
            try await vault.fragments.provider(lost.fragments[index])?.delete(lost.name(index))
        }
        let packs = try vault.packs(of: versions + [large])
        #expect(try await vault.merge(packs, into: vault.fragments))
        #expect(try await vault.removeReplaced())
        for version in [versions[0], versions[2], large] { try await vault.expect(version) }
        #expect(try vault.packs(of: [versions[1]]) == [lost.pack])
        #expect(try vault.packs(of: [large]).count == 2)
    }

    /// A catalogue from a backup names packs that were merged since, at providers that the backup
    /// does not reach.
    @Test func anOlderCatalogueFindsWhatWasMergedSince() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let (vault, versions) = try await filled(fixture, &random)
        let backup = fixture.elsewhere()
        defer { backup.remove() }
        try Posix.makeDirectories(backup.directory)
        try backup.take("catalogue", from: fixture)
        for half in [versions.prefix(6), versions.suffix(6)] {
            #expect(try await vault.merge(vault.packs(of: Array(half)), into: vault.fragments))
        }
        #expect(try await vault.removeReplaced())
        vault.close()
        for part in ["providers", "keys"] { try backup.take(part, from: fixture) }
        let restored = try backup.open()
        await #expect(throws: VaultError.self) { try await restored.open(versions[0].locator) }
        try await restored.catchUp()
        for version in versions { try await restored.expect(version) }
        #expect(try await restored.removeReplaced())
        restored.close()
        let inspector = try backup.inspector()
        #expect(inspector.inspectCatalogue() == [])
        #expect(await inspector.inspectFragments() == [])
    }

    /// Versions that a backup has come back also where younger ones were merged with them.
    @Test func restoreFindsVersionsMergedWithNewerOnes() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let (vault, versions) = try await filled(fixture, &random, count: 3)
        let backup = fixture.elsewhere()
        defer { backup.remove() }
        try Posix.makeDirectories(backup.directory)
        try backup.take("catalogue", from: fixture)
        let younger = try random.version(vault.own(), size: 900)
        _ = try await vault.put([younger])
        let all = versions + [younger]
        #expect(try await vault.merge(vault.packs(of: all), into: vault.fragments))
        #expect(try await vault.removeReplaced())
        vault.close()
        for part in ["providers", "keys"] { try backup.take(part, from: fixture) }
        let restored = try backup.open()
        defer { restored.close() }
        try await restored.catchUp()
        for version in all { try await restored.expect(version) }
    }

    /// An operator who restored an older backup may still restore a newer one before the second
    /// start.
    @Test func mergeAfterRestoreKeepsPacksThatNeedNewerKeys() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let (first, versions) = try await filled(fixture, &random, count: 3)
        first.close()
        let backup = fixture.elsewhere()
        defer { backup.remove() }
        try Posix.makeDirectories(backup.directory)
        for part in ["catalogue", "keys"] { try backup.take(part, from: fixture) }
        let vault = try fixture.open()
        let younger = try random.version(vault.own(), size: 900)
        _ = try await vault.put([younger])
        let all = try vault.packs(of: versions + [younger])
        #expect(try await vault.merge(all, into: vault.fragments))
        #expect(try await vault.removeReplaced())
        let merged = try fixture.files("providers")
        vault.close()
        try backup.take("providers", from: fixture)

        let restored = try backup.open()
        defer { restored.close() }
        try await restored.catchUp()
        let more = try random.version(restored.own(), size: 900)
        _ = try await restored.put([more])
        let packs = try restored.packs(of: versions + [more])
        _ = try await restored.merge(packs, into: restored.fragments)
        _ = try await restored.removeReplaced()
        #expect(Set(try backup.files("providers")).isSuperset(of: merged))
        for version in versions + [more] { try await restored.expect(version) }
    }

    /// A catalogue that is made anew takes merged packs and not what they were made of.
    @Test func aLostCatalogueComesBackWithMergedPacks() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let (vault, versions) = try await filled(fixture, &random)
        #expect(try await vault.merge(vault.packs(of: versions), into: vault.fragments))
        vault.close()
        try fixture.delete("catalogue")
        let outcome = try await CatalogueRebuild.run(
            fixture.configuration, storageRootKey: fixture.root, signer: fixture.signer)
        #expect(outcome.packs == 1 && outcome.lost.isEmpty)
        let rebuilt = try fixture.open()
        for version in versions { try await rebuilt.expect(version) }
        rebuilt.close()
        #expect(try fixture.inspector().inspectCatalogue() == [])
    }

    /// Sizes are rounded: a merged pack may come after one of those that it was made of.
    @Test func ofPacksOfOneSizeTheMergedOneIsTaken() async throws {
        var random = SeededGenerator(announcing: #function)
        for _ in 0..<4 {
            let fixture = Fixture()
            defer { fixture.remove() }
            let vault = try fixture.open()
            let versions = try [100_500, 10].map { try random.version(vault.own(), size: $0) }
            for version in versions { _ = try await vault.put([version]) }
            let old = try vault.packs(of: versions)
            let size = try vault.catalogue.record(of: old[0]).size
            #expect(try await vault.merge(old, into: vault.fragments))
            let merged = try #require(try vault.packs(of: versions).first)
            #expect(try vault.catalogue.record(of: merged).size == size)
            vault.close()
            try fixture.delete("catalogue")
            let outcome = try await CatalogueRebuild.run(
                fixture.configuration, storageRootKey: fixture.root, signer: fixture.signer)
            #expect(outcome.packs == 1 && outcome.lost.isEmpty)
            let rebuilt = try fixture.open()
            for version in versions { try await rebuilt.expect(version) }
            #expect(try rebuilt.packs(of: versions) == [merged])
            rebuilt.close()
            #expect(try fixture.inspector().inspectCatalogue() == [])
        }
    }

    /// Background merging bounds the number of small packs, however many writes there are.
    @Test func smallPacksAreMergedAtTheThreshold() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let (first, versions) = try await filled(
            fixture, &random, count: Limits.tinyPacks - 1, size: 100)
        first.close()
        // Whoever opens it next finds what is small.
        let vault = try fixture.open()
        defer { vault.close() }
        var arranger = PackArranger(vault)
        while try await arranger.step() {}
        #expect(vault.mergedPacks == 0)
        let last = try random.version(vault.own(), size: 100)
        _ = try await vault.put([last])
        while try await arranger.step() {}
        #expect(try await vault.removeReplaced())
        #expect(try fixture.files("providers").count == 6)
        for version in versions + [last] { try await vault.expect(version) }
    }
}

/// Which packs are merged.
@Suite("Plans of merging") struct MergePlanTests {
    private func candidates(_ weights: [Int]) -> [MergePlan.Candidate] {
        var random = SeededGenerator(seed: 1)
        return weights.map { MergePlan.Candidate(pack: Identifier(using: &random), weight: $0) }
    }

    @Test func theOldestThatFillAPackAreMerged() {
        let packs = candidates([3 << 20, 1_000, 5 << 20, 7 << 20])
        #expect(MergePlan.next(packs) == packs[..<3].map(\.pack))
        #expect(MergePlan.next(Array(packs[..<2])) == [])
    }

    /// Packs that move may be large already; what comes of them has a bound.
    @Test func largeOnesStayAlone() {
        let packs = candidates([7 << 20, 10 << 20, 1_000, 24 << 20])
        #expect(MergePlan.full(packs) == Array(packs[..<1]))
        #expect(MergePlan.full(Array(packs[1...])) == Array(packs[1..<2]))
        #expect(MergePlan.full(Array(packs[2...])) == Array(packs[2..<3]))
        #expect(MergePlan.full(Array(packs[3...])) == Array(packs[3...]))
        #expect(MergePlan.full([]) == [])
    }

    @Test func manyTinyOnesAreMergedAndOthersWait() {
        let tiny = candidates(Array(repeating: 1_000, count: Limits.tinyPacks))
        #expect(MergePlan.next(tiny) == tiny.map(\.pack))
        #expect(MergePlan.next(Array(tiny.dropLast())) == [])
        let mixed = candidates([1 << 20]) + tiny
        #expect(MergePlan.next(mixed) == tiny.map(\.pack))
    }

    /// However small and slow writes are: few packs at any time, and each byte written a few times.
    @Test func packCountAndWriteAmplificationAreBounded() {
        var random = SeededGenerator(announcing: #function)
        var packs: [MergePlan.Candidate] = []
        var come = 0
        var written = 0
        var most = 0
        for _ in 0..<30_000 {
            let weight = Int.random(in: 512...3_000, using: &random)
            come += weight
            packs.append(MergePlan.Candidate(pack: Identifier(using: &random), weight: weight))
            most = max(most, packs.count)
            while true {
                let merged = Set(MergePlan.next(packs))
                if merged.isEmpty { break }
                let sum = packs.filter { merged.contains($0.pack) }.reduce(0) { $0 + $1.weight }
                written += sum
                packs.removeAll { merged.contains($0.pack) }
                guard sum < Limits.mergedBytes else { continue }
                packs.append(MergePlan.Candidate(pack: Identifier(using: &random), weight: sum))
            }
        }
        #expect(most <= 2 * Limits.tinyPacks)
        #expect(written < 4 * come, "\(Double(written) / Double(come))")
    }
}
