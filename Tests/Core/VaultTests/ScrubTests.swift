import LedgerCore
import Synchronization
import TestSupport
import Testing

@testable import Vault

/// Verification and repair of all fragments on the backends.
@Suite("Scrubbing", .ownThreads)
struct ScrubTests {
    @Test func missingCorruptAndMisplacedFragmentsAreRepaired() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ScrubStage(&random)
        defer { stage.remove() }
        let before = try stage.fixture.files("providers")
        let records = try stage.records()
        try stage.fixture.delete(stage.path(records[0], 0))
        try stage.corrupt(records[1], 5)
        let right = records[2].fragments[1].provider
        let wrong = records[2].fragments[3].provider
        try stage.misplace(records[2], 1, at: wrong)

        let vault = try stage.fixture.open()
        let scrubber = Scrubber(vault)
        let tally = try await scrubber.finish()
        #expect(tally.fragments == 18 && tally.isWhole && tally.mended == 3, "\(tally)")
        let findings = try #require(scrubber.state.last).findings
        #expect(
            Set(findings) == [
                ScrubFinding(
                    kind: .missing, provider: records[0].fragments[0].provider,
                    fragment: records[0].name(0), isMended: true),
                ScrubFinding(
                    kind: .rotten, provider: records[1].fragments[5].provider,
                    fragment: records[1].name(5), isMended: true),
                ScrubFinding(
                    kind: .misplaced, provider: right, fragment: records[2].name(1),
                    isMended: true),
            ])
        #expect(try stage.fixture.files("providers") == before)
        let blamed = vault.providers.filter { $0.wrong == 1 }.map(\.name)
        #expect(blamed == [records[1].fragments[5].provider])
        let again = try await scrubber.finish()
        #expect(again.fragments == 18 && again.found == 0, "\(again)")
        // The second round has replaced the first in the state, but the log gets both.
        let events = scrubber.takeEvents().map { event in
            switch event {
            case .found(let finding): finding.fragment
            case .ended(let round): "mended \(round.tally.mended)"
            }
        }
        #expect(events == findings.map(\.fragment) + ["mended 3", "mended 0"])
        #expect(scrubber.takeEvents().isEmpty)
        vault.close()
        try await stage.expectWhole()
    }

    /// The cached copy restores what the fragments cannot. Without one, the loss is reported.
    @Test func lossBeyondParityIsRepairedFromCacheOrReported() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ScrubStage(&random, packs: 2)
        defer { stage.remove() }
        let records = try stage.records()
        let vault = try stage.fixture.open()
        vault.cache.put(records[1].pack, try await vault.fragments.fetch(records[1]).pack)
        for record in records {
            for index in 0..<4 { try stage.fixture.delete(stage.path(record, index)) }
        }
        let tally = try await Scrubber(vault).finish()
        #expect(tally.missing == 8 && tally.mended == 4 && !tally.isWhole, "\(tally)")
        vault.close()
        let damage = await (try stage.fixture.inspector()).inspectFragments()
        #expect(damage.count == 5 && damage.allSatisfy { !$0.place.contains("\(records[1].pack)") })
    }

    /// With a corrupt catalogue entry, the locations of a pack's fragments are unknown.
    @Test func unreadableCatalogueEntryFailsTheScrub() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ScrubStage(&random)
        defer { stage.remove() }
        let vault = try stage.fixture.open()
        defer { vault.close() }
        let file = "catalogue/0000000000000000"
        var bytes = try stage.fixture.read(file)
        bytes[CatalogueFile.headBytes + 100] ^= 1
        try stage.fixture.write(file, bytes)
        let tally = try await Scrubber(vault).finish()
        #expect(tally.fragments == 12 && tally.found == 0 && !tally.isWhole, "\(tally)")
    }

    /// A read missed the fragment before, and its provider takes nothing.
    @Test func aPackThatStillLacksAFragmentIsNotCalledWhole() async throws {
        var random = SeededGenerator(announcing: #function)
        var stage = try await ScrubStage(&random, packs: 1)
        defer { stage.remove() }
        let record = try #require(try stage.records().first)
        try stage.fixture.delete(stage.path(record, 0))
        let trap = Fixture.Trap()
        stage.fixture.configuration.providers = stage.fixture.configuration.providers.map {
            WatchedProvider(base: $0, trap: trap)
        }
        let vault = try stage.fixture.open()
        defer { vault.close() }
        vault.watch.owe(record)
        trap.set(after: 0) { throw VaultError.away(place: "provider", reason: "it is full") }
        let tally = try await Scrubber(vault).finish()
        #expect(trap.hasSprung && tally.missing == 1 && !tally.isWhole, "\(tally)")
        #expect(vault.providers.allSatisfy { $0.missing == 0 })
    }

    private final class Writing: Sendable { let isOver = Atomic(false) }

    /// Puts, garbage collection and scrubs run at once, and no backend is blamed.
    @Test func concurrentWritesAndCollectionCauseNoFindings() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ScrubStage(&random, packs: 4)
        defer { stage.remove() }
        let vault = try stage.fixture.open()
        defer { vault.close() }
        let compartment = try vault.own()
        let rounds = try (0..<20).map { _ in
            try (0..<2).map { try random.version(compartment, size: 500, endMs: $0 == 0 ? 5 : nil) }
        }
        let writing = Writing()
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                defer { writing.isOver.store(true, ordering: .releasing) }
                for versions in rounds {
                    for version in versions { _ = try await vault.put([version]) }
                    try vault.forget(vault.takeEnded(before: 6, limit: 10))
                    for pack in try vault.doomed(limit: 10) {
                        try vault.strike(pack)
                        #expect(await vault.removeCopies(of: pack))
                        try vault.finish(pack)
                    }
                }
            }
            group.addTask {
                let scrubber = Scrubber(vault)
                while !writing.isOver.load(ordering: .acquiring) {
                    let tally = try await scrubber.finish()
                    #expect(tally.found == 0, "\(tally)")
                }
            }
            try await group.waitForAll()
        }
        #expect(vault.providers.allSatisfy { $0.missing == 0 && $0.wrong == 0 })
        #expect(try await Scrubber(vault).finish().fragments == 24 * 6)
    }

    /// By itself a round takes a week; a restart goes on from where it was.
    @Test func aRoundIsSpreadOverItsDaysAndOutlivesTheProcess() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ScrubStage(&random, packs: 24)
        defer { stage.remove() }
        let ids = try stage.records().map(\.pack)
        let week = 7 * 86_400_000.0
        let clock = Mutex<UInt64>(1_000)
        func scrubbed(after share: Double) async throws -> Int {
            clock.withLock { $0 = 1_000 + UInt64(week * share) }
            let vault = try stage.fixture.open()
            defer { vault.close() }
            let scrubber = Scrubber(vault, clock: { clock.withLock { $0 } })
            try await scrubber.settle()
            try scrubber.state.write(stage.fixture.directory)
            return scrubber.state.round?.tally.fragments ?? 0
        }
        for share in [0, 0.3, 0.5, 0.8] {
            let due = ids.count { $0.share <= share }
            #expect(try await scrubbed(after: share) == 6 * due)
        }
        // Its end begins the next one.
        #expect(try await scrubbed(after: 1) == 0)
        let last = try #require(ScrubState.read(stage.fixture.directory).last)
        #expect(last.tally.fragments == 24 * 6 && !last.isAsked && last.beganMs == 1_000)
    }

    @Test func corruptScrubStateRestartsTheRound() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ScrubStage(&random, packs: 1)
        defer { stage.remove() }
        try stage.fixture.write("scrub", random.bytes(200))
        let vault = try stage.fixture.open()
        defer { vault.close() }
        #expect(try await Scrubber(vault).finish().fragments == 6)
    }
}
