import LedgerCore
import TestSupport
import Testing

@testable import Vault

/// Providers that were taken out of the configuration, and may have something.
@Suite("Former providers", .ownThreads)
struct FormerProviderTests {
    @Test func thoseAreRememberedThatWereNotSeenEmpty() async throws {
        var random = SeededGenerator(announcing: #function)
        var stage = try await ScrubStage(&random, packs: 2, providers: 9)
        defer { stage.remove() }
        let third = AwayProvider(stage.fixture.configuration.providers[2])
        stage.fixture.configuration.providers[2] = third
        let vault = try stage.fixture.open()
        func takeOut(_ name: String) throws {
            stage.fixture.configuration.draining = []
            stage.fixture.configuration.providers.removeAll { $0.name == name }
            try vault.take(stage.fixture.configuration)
        }
        func drain(_ name: String) async throws {
            stage.fixture.configuration.draining = [name]
            try vault.take(stage.fixture.configuration)
            let scrubber = Scrubber(vault)
            while scrubber.state.drained != [name] { _ = try await scrubber.step() }
        }
        let first = stage.fixture.configuration.providers[0]
        try takeOut("1")
        #expect(try vault.formerProviders.map(\.name) == ["1"] && !vault.needsSweep)
        // One that is back is looked through by whoever looks for fragments that nothing names.
        stage.fixture.configuration.providers.append(first)
        try vault.take(stage.fixture.configuration)
        #expect(try vault.formerProviders == [] && vault.needsSweep)
        try takeOut("1")
        try await drain("2")
        try takeOut("2")
        #expect(try vault.formerProviders.map(\.name) == ["1"])
        // Emptied from the others, it has what it had.
        third.isAway = true
        try await drain("3")
        try takeOut("3")
        #expect(try vault.formerProviders.map(\.name) == ["1", "3"])
        #expect(!vault.uses("3") && vault.uses("4"))
        vault.close()
        let again = try stage.fixture.open()
        #expect(try again.formerProviders.map(\.name) == ["1", "3"])
        again.close()
    }

    /// What can never be asked for does not hold up an erasure.
    @Test func anErasureDoesNotWaitForThem() async throws {
        var random = SeededGenerator(announcing: #function)
        var stage = try await ScrubStage(&random, packs: 1, providers: 7)
        defer { stage.remove() }
        let name = try #require(try stage.records().first).fragments[0].provider
        stage.fixture.configuration.providers.removeAll { $0.name == name }
        let vault = try stage.fixture.open()
        defer { vault.close() }
        let locator = stage.versions[0].locator
        let work = try vault.destroyKeys(of: [locator], for: ErasedStage.erasure, plan: [])
        #expect(try await vault.removeBytes(of: work))
        #expect(try stage.fixture.files("providers").count == 1)
        #expect(work.fragments.contains { $0.provider == name } && !vault.uses(name))
        #expect(try vault.formerProviders.map(\.name) == [name])
    }
}
