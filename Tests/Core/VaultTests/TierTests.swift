import FoundationEssentials
import LedgerCore
import Synchronization
import TestSupport
import Testing

@testable import Vault

/// Packs that nobody uses lie at cheaper providers.
@Suite("Cold providers", .ownThreads)
struct TierTests {
    /// Days pass when a test says so.
    private final class Days: Sendable {
        private let day = Mutex(20_000)
        var today: Int { day.withLock { $0 } }
        func pass(_ days: Int) { day.withLock { $0 += days } }
    }

    /// Six providers, and four cold ones with 3+1 of their own, for what was not used for 30 days.
    private func fixture(_ days: Days, returns: Bool = false) throws -> Fixture {
        var fixture = Fixture()
        let names = (1...4).map { "cold\($0)" }
        fixture.configuration.providers += names.map {
            DirectoryProvider(name: $0, path: "\(fixture.directory)/cold/\($0)")
        }
        fixture.configuration.cold = ColdTier(
            providers: Set(names), afterDays: 30,
            erasureCode: try ErasureCode(dataShards: 3, parityShards: 1), returns: returns)
        fixture.configuration.today = { days.today }
        return fixture
    }

    /// What a node does in an hour.
    private func arrange(_ vault: Vault) async throws {
        vault.uses.begin()
        var arranger = PackArranger(vault)
        while try await arranger.step() {}
        #expect(try await vault.removeReplaced())
    }

    /// How many fragments lie at the usual providers and at the cold ones.
    private func counts(_ fixture: Fixture) throws -> [Int] {
        try ["providers", "cold"].map { try fixture.files($0).count }
    }

    @Test func whatNobodyUsedMovesAndReadsAsBefore() async throws {
        var random = SeededGenerator(announcing: #function)
        let days = Days()
        let fixture = try fixture(days)
        defer { fixture.remove() }
        let vault = try fixture.open()
        let compartment = try vault.own()
        let versions = try (0..<4).map { _ in try random.version(compartment, size: 3_000) }
        // The first two share a pack.
        for group in [versions[..<2], versions[2..<3], versions[3...]] {
            _ = try await vault.put(Array(group))
        }
        #expect(try counts(fixture) == [18, 0])
        try await arrange(vault)
        days.pass(29)
        try await vault.expect(versions[3])
        try await arrange(vault)
        #expect(try counts(fixture) == [18, 0])
        days.pass(1)
        try await arrange(vault)
        // Those that move together are one pack there.
        #expect(try counts(fixture) == [6, 4])
        try fixture.empty("cache")
        for version in versions { try await vault.expect(version) }
        // Reading does not bring it back, unless the policy says so.
        try await arrange(vault)
        #expect(try counts(fixture) == [6, 4])
        // One of four may be lost; what is left after an erasure stays cold.
        try fixture.empty("cold/cold2")
        try fixture.empty("cache")
        for version in versions { try await vault.expect(version) }
        let work = try vault.destroyKeys(
            of: [versions[0].locator], for: ErasedStage.erasure, plan: [])
        #expect(try await vault.removeBytes(of: work))
        try vault.finish(work)
        #expect(try counts(fixture) == [6, 4])
        try await vault.expect(versions[1])
        vault.close()
        #expect(try fixture.inspector().inspectCatalogue() == [])
        #expect(try await fixture.inspector().inspectFragments() == [])
    }

    @Test func whatIsReadAgainComesBackWhereThePolicySaysSo() async throws {
        var random = SeededGenerator(announcing: #function)
        let days = Days()
        let fixture = try fixture(days, returns: true)
        defer { fixture.remove() }
        let first = try fixture.open()
        let version = try random.version(first.own(), size: 3_000)
        _ = try await first.put([version])
        days.pass(30)
        try await arrange(first)
        #expect(try counts(fixture) == [0, 4])
        first.close()
        // A lost index is no use of anything.
        try fixture.delete("index/locations")
        let vault = try fixture.open()
        defer { vault.close() }
        try await arrange(vault)
        #expect(try counts(fixture) == [0, 4])
        try await vault.expect(version)
        try await arrange(vault)
        #expect(try counts(fixture) == [6, 0])
        try await vault.expect(version)
    }

    @Test func tooFewColdProvidersAreRefused() throws {
        var fixture = try fixture(Days())
        fixture.configuration.providers.removeLast()
        do {
            try fixture.configuration.check()
            Issue.record("three cold providers took four fragments")
        } catch VaultError.refused(let reason) {
            #expect(reason.contains("4 fragments of a cold pack"), "\(reason)")
        }
    }

    /// What was a cold provider takes packs like others, and these are merged like others.
    @Test func coldProvidersMayBecomeUsualOnes() async throws {
        var random = SeededGenerator(announcing: #function)
        var fixture = try fixture(Days())
        defer { fixture.remove() }
        let vault = try fixture.open()
        defer { vault.close() }
        fixture.configuration.cold = nil
        try vault.take(fixture.configuration)
        for _ in 0..<12 { _ = try await vault.put([try random.version(vault.own(), size: 10)]) }
        #expect(try counts(fixture)[1] > 0)
        #expect(try vault.catalogue.packs(limit: 12) { $0.isCold } == [])
    }
}
