import LedgerCore
import TestSupport
import Testing

@testable import Vault

/// Draining a backend by moving its fragments to the others.
@Suite("Draining", .ownThreads)
struct DrainTests {
    /// Packs keep arriving; afterwards the folder is empty and no longer needed.
    @Test func backendIsDrainedDuringWrites() async throws {
        var random = SeededGenerator(announcing: #function)
        var stage = try await ScrubStage(&random, packs: 12, providers: 7)
        defer { stage.remove() }
        let vault = try stage.fixture.open()
        let compartment = try vault.own()
        let more = try (0..<30).map { _ in try random.version(compartment, size: 700) }
        stage.fixture.configuration.draining = ["3"]
        let configuration = stage.fixture.configuration
        let scrubber = Scrubber(vault)
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { for version in more { _ = try await vault.put([version]) } }
            group.addTask {
                try vault.take(configuration)
                while scrubber.state.drained != ["3"] { _ = try await scrubber.step() }
            }
            try await group.waitForAll()
        }
        #expect(try stage.fixture.files("providers/3") == [])
        try stage.fixture.empty("cache")
        for version in more { try await vault.expect(version) }
        vault.close()
        stage.fixture.configuration.draining = []
        stage.fixture.configuration.providers.removeAll { $0.name == "3" }
        try await stage.expectWhole()
    }

    /// One that is lost, or gives wrong bytes, is drained from the others.
    @Test(arguments: [true, false]) func aDeadProviderIsDrained(_ isLost: Bool) async throws {
        var random = SeededGenerator(announcing: #function)
        var stage = try await ScrubStage(&random, providers: 8)
        defer { stage.remove() }
        if isLost {
            try stage.fixture.delete("providers/1")
        } else {
            for record in try stage.records() {
                for index in record.fragments.indices
                where record.fragments[index].provider == "1" {
                    try stage.corrupt(record, index)
                }
            }
        }
        stage.fixture.configuration.draining = ["1"]
        let vault = try stage.fixture.open()
        let scrubber = Scrubber(vault)
        try await scrubber.settle()
        #expect(scrubber.state.drained == ["1"])
        vault.close()
        let records = try stage.records()
        #expect(records.allSatisfy { !$0.fragments.contains { $0.provider == "1" } })
        try await stage.expectWhole()
    }

    @Test func tooFewProvidersAreNotDrained() async throws {
        var random = SeededGenerator(announcing: #function)
        var stage = try await ScrubStage(&random, packs: 1)
        defer { stage.remove() }
        let vault = try stage.fixture.open()
        defer { vault.close() }
        stage.fixture.configuration.draining = ["1"]
        #expect(throws: VaultError.self) { try vault.take(stage.fixture.configuration) }
        // Nothing has changed.
        _ = try await vault.put([try random.version(vault.own(), size: 10)])
        #expect(try stage.fixture.files("providers/1").count == 2)
    }

    /// These are backends outside a new residency policy, or no longer in the configuration.
    @Test func scrubMovesFragmentsOffDisallowedBackends() async throws {
        var random = SeededGenerator(announcing: #function)
        var stage = try await ScrubStage(&random, providers: 8)
        defer { stage.remove() }
        let before = try stage.records().flatMap(\.fragments)
        stage.fixture.configuration.providers = (1...7).map {
            DirectoryProvider(
                name: "\($0)", path: "\(stage.fixture.directory)/providers/\($0)",
                jurisdiction: $0 == 1 ? "US" : "DE")
        }
        stage.fixture.configuration.residency = Residency(["DE"])
        let wrong = before.count { ["1", "8"].contains($0.provider) }
        let vault = try stage.fixture.open()
        let tally = try await Scrubber(vault).finish()
        #expect(tally.misplaced == wrong && tally.isWhole, "\(tally)")
        vault.close()
        #expect(try stage.fixture.files("providers/1") == [])
        try await stage.expectWhole()
    }

    /// The erasure must find the pack where it recorded it.
    @Test func drainSkipsPacksThatAreBeingErased() async throws {
        var random = SeededGenerator(announcing: #function)
        var stage = try await ScrubStage(&random, packs: 2, providers: 7)
        defer { stage.remove() }
        let record = try #require(try stage.records().first)
        let locator = try #require(record.entries.first).locator
        stage.fixture.configuration.draining = [record.fragments[0].provider]
        let vault = try stage.fixture.open()
        defer { vault.close() }
        let work = try vault.destroyKeys(of: [locator], for: .sha256([7]), plan: [])
        let outcome = try await vault.scrub(record.pack, onlyDrains: true)
        #expect(outcome.moved == 0 && outcome.stuck == 1)
        for leftover in outcome.leftovers { try await leftover.provider.delete(leftover.name) }
        #expect(try await vault.removeBytes(of: work))
        try vault.finish(work)
        for index in record.fragments.indices {
            for provider in 1...7 {
                let path = stage.path(record, index, at: "\(provider)")
                #expect(!Posix.exists("\(stage.fixture.directory)/\(path)"))
            }
        }
    }

    /// Up to two fragments of each pack are harmed, and a provider is drained. The process is
    /// killed at any of its calls: everything reads; and the next one brings it to its end.
    @Test func aKillAtAnyCallLosesNothing() async throws {
        for await item in Soak.cases(usual: 8, long: 5_000, seconds: 60) {
            var random = item.random
            var stage = try await ScrubStage(&random, packs: 2, providers: 7)
            defer { stage.remove() }
            let isDraining = Bool.random(using: &random)
            for record in try stage.records() {
                for index in record.fragments.indices.shuffled(using: &random).prefix(2) {
                    switch Int.random(in: 0..<4, using: &random) {
                    case 0: try stage.fixture.delete(stage.path(record, index))
                    case 1: try stage.corrupt(record, index)
                    case 2:
                        let other = Int.random(in: 1...7, using: &random)
                        let isOther = "\(other)" != record.fragments[index].provider
                        if isOther { try stage.misplace(record, index, at: "\(other)") }
                    default: break
                    }
                }
            }
            if isDraining { stage.fixture.configuration.draining = ["4"] }
            let life = Life(calls: Int.random(in: 0...80, using: &random))
            let vault = try life.open(stage.fixture)
            let scrubber = Scrubber(vault)
            scrubber.ask()
            while !life.isOver, scrubber.state.round?.isAsked == true {
                _ = try? await scrubber.step()
            }
            vault.close()
            try await stage.expectReadable()

            let next = try stage.fixture.open()
            let second = Scrubber(next)
            try await second.settle()
            #expect(try await second.finish().isWhole, "\(item)")
            #expect(second.state.drained == (isDraining ? ["4"] : []), "\(item)")
            next.close()
            try await stage.expectWhole("\(item)")
            if isDraining { #expect(try stage.fixture.files("providers/4") == [], "\(item)") }
            #expect(try stage.fixture.files("providers").count == 12, "\(item)")
        }
    }

    /// Packs that others have taken the place of, and that wait to be removed, leave it as well.
    @Test func aDrainedProviderHasNothingOfMergedPacks() async throws {
        var random = SeededGenerator(announcing: #function)
        var stage = try await ScrubStage(&random, providers: 7)
        defer { stage.remove() }
        let name = try #require(try stage.records().first).fragments[0].provider
        let vault = try stage.fixture.open()
        defer { vault.close() }
        #expect(try await vault.merge(vault.packs(of: stage.versions), into: vault.fragments))
        stage.fixture.configuration.draining = [name]
        try vault.take(stage.fixture.configuration)
        let scrubber = Scrubber(vault)
        try await scrubber.settle()
        #expect(scrubber.state.drained == [name])
        #expect(try stage.fixture.files("providers/\(name)") == [])
        #expect(try await vault.removeReplaced())
    }

    /// A merge that began before puts its pack where packs go now.
    @Test func aMergeUnderWayUsesNoDrainedProvider() async throws {
        var random = SeededGenerator(announcing: #function)
        var stage = try await ScrubStage(&random)
        defer { stage.remove() }
        let vault = try stage.fixture.open()
        defer { vault.close() }
        let before = vault.fragments
        stage.fixture.configuration.providers.append(
            DirectoryProvider(name: "7", path: "\(stage.fixture.directory)/providers/7"))
        stage.fixture.configuration.draining = ["3"]
        try vault.take(stage.fixture.configuration)
        #expect(try await vault.merge(vault.packs(of: stage.versions), into: before))
        #expect(try await vault.removeReplaced())
        #expect(try stage.fixture.files("providers/3") == [])
    }

    /// The file from which `cairn vault provider remove` reads that a provider is empty.
    @Test func aDrainThatWasTakenBackIsForgotten() async throws {
        var random = SeededGenerator(announcing: #function)
        var stage = try await ScrubStage(&random, packs: 1, providers: 7)
        defer { stage.remove() }
        stage.fixture.configuration.draining = ["3"]
        let vault = try stage.fixture.open()
        defer { vault.close() }
        let scrubber = Scrubber(vault)
        try await scrubber.settle()
        #expect(ScrubState.read(stage.fixture.directory).drained == ["3"])
        stage.fixture.configuration.draining = []
        try vault.take(stage.fixture.configuration)
        _ = try await scrubber.step()
        #expect(ScrubState.read(stage.fixture.directory).drained == [])
    }

    /// A fragment moves, deleting the old copy fails, and then its pack is erased. The next start
    /// removes the copy.
    @Test func sweepRemovesAFragmentLeftBehindByAMove() async throws {
        var random = SeededGenerator(announcing: #function)
        let trap = Fixture.Trap()
        var stage = try await ScrubStage(&random, packs: 1, providers: 7)
        defer { stage.remove() }
        let record = try #require(try stage.records().first)
        stage.fixture.configuration.draining = [record.fragments[0].provider]
        stage.fixture.configuration.providers = stage.fixture.configuration.providers.map {
            WatchedProvider(base: $0, trap: trap)
        }
        let vault = try stage.fixture.open()
        // First the new place takes the fragment.
        trap.set(after: 1) { throw VaultError.away(place: "provider", reason: "busy") }
        _ = try await Scrubber(vault).step()
        #expect(trap.hasSprung)
        let work = try vault.destroyKeys(
            of: stage.versions.map(\.locator), for: .sha256([7]), plan: [])
        #expect(try await vault.removeBytes(of: work))
        try vault.finish(work)
        vault.close()
        #expect(try stage.fixture.files("providers").count == 1)

        let next = try stage.fixture.open()
        defer { next.close() }
        #expect(next.needsSweep)
        var sweep = FragmentSweep(next)
        repeat { _ = try await sweep.step() } while sweep.isLooking
        #expect(try stage.fixture.files("providers") == [])
    }
}
