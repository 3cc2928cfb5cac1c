import LedgerCore
import TestSupport
import Testing

@testable import Vault

/// Packs that were merged into others leave all providers that answer.
@Suite("What is left of merged packs", .ownThreads)
struct ReplacedTests {
    private static func fill(
        _ vault: Vault, _ random: inout SeededGenerator, count: Int
    ) async throws -> [VersionToSeal] {
        let compartment = try vault.own()
        let versions = try (0..<count).map { _ in try random.version(compartment, size: 100) }
        for version in versions { _ = try await vault.put([version]) }
        return versions
    }

    @Test func onlyTheProviderThatIsAwayIsWaitedFor() async throws {
        var random = SeededGenerator(announcing: #function)
        var fixture = Fixture()
        defer { fixture.remove() }
        let third = AwayProvider(fixture.configuration.providers[2])
        fixture.configuration.providers[2] = third
        let first = try fixture.open()
        let versions = try await Self.fill(first, &random, count: 4)
        let old = try fixture.files("providers")
        func left() throws -> [String] { try fixture.files("providers").filter(old.contains) }

        third.isAway = true
        #expect(try await first.merge(first.packs(of: versions), into: first.fragments))
        #expect(try await !first.removeReplaced() && !first.hasReplaced)
        #expect(try left().count == 4 && left().allSatisfy { $0.hasPrefix("providers/3/") })
        // An erasure knows what waits there, and waits, too.
        let work = try first.destroyKeys(
            of: [versions[0].locator], for: ErasedStage.erasure, plan: [])
        let waiting = work.fragments.first { $0.provider == "3" }?.names.map { "\($0)" } ?? []
        #expect(waiting.contains { name in old.contains("providers/3/" + FragmentPath.path(name)) })
        #expect(try await !first.removeBytes(of: work))
        first.close()
        #expect(try fixture.inspector().inspectCatalogue() == [])

        // It outlives the process, and goes as soon as the provider is back.
        third.isAway = false
        let second = try fixture.open()
        #expect(try await second.removeReplaced() && left() == [])
        #expect(try await second.removeBytes(of: work))
        try second.finish(work)
        for version in versions.dropFirst() { try await second.expect(version) }
        second.close()
        #expect(try fixture.inspector().inspectCatalogue() == [])
    }

    /// Notes of what waits have a bound: then packs stay small for a while.
    @Test func nothingIsMergedWhileTooMuchWaits() async throws {
        var random = SeededGenerator(announcing: #function)
        var fixture = Fixture()
        defer { fixture.remove() }
        let third = AwayProvider(fixture.configuration.providers[2])
        fixture.configuration.providers[2] = third
        let vault = try fixture.open()
        defer { vault.close() }
        third.isAway = true
        let some = try await Self.fill(vault, &random, count: 3)
        #expect(try await vault.merge(vault.packs(of: some), into: vault.fragments))
        #expect(try await !vault.removeReplaced())
        _ = try await Self.fill(vault, &random, count: Limits.tinyPacks)
        var arranger = PackArranger(vault, replacedMax: 3)
        while try await arranger.step() {}
        #expect(vault.mergedPacks == 3)
        third.isAway = false
        // By this it is known that it is back, unless the write had enough without its answer.
        while vault.fragments.standings.isAvoided(third.name) {
            _ = try await Self.fill(vault, &random, count: 1)
        }
        #expect(try await vault.removeReplaced())
        while try await arranger.step() {}
        #expect(vault.mergedPacks > Limits.tinyPacks)
    }
}
