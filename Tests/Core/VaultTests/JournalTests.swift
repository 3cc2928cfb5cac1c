import Glibc
import LedgerCore
import TestSupport
import Testing

@testable import Vault
@testable import VaultJournal

@Suite("The journal of small packs", .ownThreads)
struct JournalTests {
    @Test func smallWritesCreateNoFilesAndAShutdownLeavesOnlyFiles() async throws {
        var random = SeededGenerator(announcing: #function)
        var stage = try await JournalStage(&random, writes: 1)
        defer { stage.remove() }
        let fixture = stage.fixture
        let before = try fixture.files("")
        // It has journals of its own, like another process.
        var other = fixture
        other.configuration = VaultConfiguration(directory: fixture.directory)
        let inspector = try other.inspector()
        for _ in 0..<3 {
            try stage.vault.take(VaultConfiguration(directory: fixture.directory))
            try await stage.write(&random)
            #expect(await inspector.inspectFragments() == [])
        }
        for version in stage.versions { try await stage.vault.expect(version) }
        #expect(try fixture.files("") == before && fixture.segments().count == 6)
        #expect(fixture.isMarked)
        stage.vault.close()
        #expect(try fixture.segments() == [] && fixture.files("providers").count == 4 * 6)
        #expect(await inspector.inspectFragments() == [] && !fixture.isMarked)
    }

    @Test(.enabled(if: Mounting.isPermitted))
    func otherDisksJournalTooAndRefuseWritesWhenFull() async throws {
        var random = SeededGenerator(announcing: #function)
        var fixture = Fixture()
        let disk = fixture.directory + "/providers"
        try Posix.makeDirectories(disk)
        try #require(mount("tmpfs", disk, "tmpfs", 0, "size=48k") == 0)
        defer {
            umount2(disk, Int32(MNT_DETACH))
            fixture.remove()
        }
        var stage = try await JournalStage(&random, in: fixture)
        #expect(try fixture.files("providers") == fixture.segments())
        #expect(try fixture.files("cache") == [])
        do {
            for _ in 0..<100 { try await stage.write(&random) }
            Issue.record("the disk never filled")
        } catch VaultError.full {}
        stage.vault.close()
        // There was no room for files.
        #expect(try fixture.isMarked && fixture.segments().count == 6)
        fixture.configuration.providers = VaultConfiguration(directory: fixture.directory).providers
        let vault = try fixture.open(journals: true)
        for version in stage.versions { try await vault.expect(version) }
        vault.close()
        try #require(mount("tmpfs", disk, "tmpfs", UInt(MS_REMOUNT), "size=128m") == 0)
        try await fixture.recover(stage.versions)
    }

    /// Until the syncs return, each sector of an append may be written or not.
    @Test func aPowerLossTearsOnlyWhatWasNotAcknowledged() async throws {
        for await item in Soak.cases(usual: 3, long: 5_000, seconds: 30) {
            var random = item.random
            var stage = try await JournalStage(&random)
            defer { stage.remove() }
            let image = stage.killed()
            let acknowledged = stage.versions
            defer { image.remove() }
            try await stage.write(&random)
            for segment in try image.segments() {
                let synced = try image.read(segment).count
                var bytes = try stage.fixture.read(segment)
                if Bool.random(using: &random) {
                    bytes.removeLast(.random(in: 0...bytes.count - synced, using: &random))
                }
                let lost = synced / 512 + Int.random(in: 0..<6, using: &random)
                for index in synced..<bytes.count where index / 512 == lost { bytes[index] = 0 }
                try image.write(segment, bytes)
            }
            try await image.recover(acknowledged, "\(item)")
        }
    }

    /// Each backend has moved or deleted some of its fragments, the last one only in part.
    @Test func aKillDuringACheckpointOrAfterAMergeLosesNothing() async throws {
        for await item in Soak.cases(usual: 2, long: 5_000, seconds: 30) {
            var random = item.random
            let stage = try await JournalStage(&random, writes: 4)
            defer { stage.remove() }
            let vault = stage.vault
            let packs = try vault.packs(of: Array(stage.versions.prefix(2)))
            #expect(try await vault.merge(packs, into: vault.fragments))
            let image = stage.killed()
            defer { image.remove() }
            #expect(try await vault.removeReplaced())
            for segment in try image.segments() {
                let old = try image.read(segment)
                let new = try stage.fixture.read(segment)
                let cut = Int.random(in: 0...old.count, using: &random)
                try image.write(segment, Array(new[..<cut] + old[cut...]))
            }
            for case let folder as DirectoryProvider in image.configuration.providers {
                var left = Int.random(in: 0...3, using: &random)
                try? folder.journal.checkpoint { name, bytes in
                    guard left > 0 else { throw CancellationError() }
                    left -= 1
                    try folder.write(Fragment.name(name), bytes[...])
                }
            }
            try await image.recover(stage.versions, "\(item)")
        }
    }

    @Test func aFlippedBitCostsOneFragmentAndIsRepaired() async throws {
        for await item in Soak.cases(usual: 3, long: 5_000, seconds: 30) {
            var random = item.random
            let stage = try await JournalStage(&random)
            defer { stage.remove() }
            for segment in try stage.fixture.segments().shuffled(using: &random).prefix(2) {
                var bytes = try stage.fixture.read(segment)
                let end = item.number % 2 == 0 ? JournalEntry.headBytes : bytes.count
                let offset = Int.random(in: 0..<end, using: &random)
                bytes[offset] ^= 1 << UInt8.random(in: 0..<8, using: &random)
                try stage.fixture.write(segment, bytes)
            }
            let image = stage.killed()
            defer { image.remove() }
            #expect(try await image.inspector().inspectFragments().count == 2, "\(item)")
            try await image.recover(stage.versions, "\(item)")
            try await stage.vault.expect(stage.versions[1])
            #expect(try await Scrubber(stage.vault) { 1 }.finish().isWhole, "\(item)")
            #expect(stage.vault.mendedFragments == 2, "\(item)")
        }
    }

    @Test func anyTwoBackendsMayBeLostWhileTheirSegmentsAreOpen() async throws {
        for await item in Soak.cases(usual: 2, long: 5_000, seconds: 30) {
            var random = item.random
            var stage = try await JournalStage(&random)
            defer { stage.remove() }
            let order = (1...6).shuffled(using: &random)
            for lost in order.prefix(2) { try stage.fixture.empty("providers/\(lost)") }
            // These must not end in the deleted segments, and reads repair the others.
            for _ in 0..<2 { try await stage.write(&random) }
            for version in stage.versions.prefix(3) { try await stage.vault.expect(version) }
            let image = stage.killed()
            defer { image.remove() }
            for lost in order.suffix(2) { try image.empty("providers/\(lost)") }
            try await image.recover(stage.versions, "\(item)")
        }
    }

    @Test func aWriteNeedsFiveBackends() async throws {
        var random = SeededGenerator(announcing: #function)
        var stage = try await JournalStage(&random, writes: 1)
        defer { stage.remove() }
        for lost in ["providers/1", "providers/2"] {
            try await stage.write(&random)
            try stage.fixture.delete(lost)
            try stage.fixture.write(lost, [])
        }
        let vault = stage.vault
        let refused = try random.version(stage.vault.own(), size: 500)
        await #expect(throws: VaultError.self) { try await vault.put([refused]) }
        #expect(try vault.remains(of: [refused.locator]) == [])
        for lost in ["providers/1", "providers/2"] { try stage.fixture.empty(lost) }
        await vault.waitForChecks()
        #expect(vault.mendedFragments == 2)
        vault.close()
        try await stage.fixture.recover(stage.versions)
    }

    @Test func anErasureRemovesTheBytesFromOpenSegments() async throws {
        for await item in Soak.cases(usual: 2, long: 5_000, seconds: 30) {
            var random = item.random
            let stage = try await JournalStage(&random)
            defer { stage.remove() }
            let vault = stage.vault
            let pair = try (0..<2).map { _ in try random.version(vault.own(), size: 500) }
            _ = try await vault.put(pair)
            let erased = pair[0]
            // The first shard has only the erased version's bytes, and parity depends on them.
            let fragments = try await stage.fragments(of: erased)
            let traces = [0, 4, 5].map { Array(fragments[$0].suffix(32)) }
            for trace in traces { #expect(try stage.fixture.holding(trace).count == 1) }
            if item.number % 2 == 1 {
                try await vault.merge(vault.packs(of: stage.versions + pair), into: vault.fragments)
            }
            let work = try vault.destroyKeys(
                of: [erased.locator], for: ErasedStage.erasure, plan: [])
            #expect(try await vault.removeBytes(of: work), "\(item)")
            for trace in traces { #expect(try stage.fixture.holding(trace) == [], "\(item)") }
            let image = stage.killed()
            defer { image.remove() }
            try await image.recover(stage.versions + [pair[1]], "\(item)")
        }
    }

    @Test func aLostCatalogueIsRebuiltFromJournals() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await JournalStage(&random)
        defer { stage.remove() }
        let image = stage.killed()
        defer { image.remove() }
        try image.delete("catalogue")
        let outcome = try await CatalogueRebuild.run(
            image.configuration, storageRootKey: image.root, signer: image.signer)
        #expect(outcome.packs == 3)
        try await image.recover(stage.versions)
    }

    @Test func aDrainEmptiesAJournal() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await JournalStage(&random)
        defer { stage.remove() }
        var next = VaultConfiguration(directory: stage.fixture.directory)
        next.providers.append(DirectoryProvider(name: "7", path: next.directory + "/providers/7"))
        next.draining = ["2"]
        try stage.vault.take(next)
        #expect(try await Scrubber(stage.vault) { 1 }.finish().isWhole)
        #expect(try stage.fixture.files("providers/7").count == 3)
        let left = try stage.fixture.files("providers/2").flatMap(stage.fixture.read)
        #expect(Set(left) == [0])
    }

    @Test func segmentsAreBoundedLockedAndDeletedWhenEmpty() throws {
        let fixture = Fixture()
        defer { fixture.remove() }
        let path = fixture.directory + "/providers/1"
        try Posix.makeDirectories(path)
        let journal = DirectoryProvider(name: "1", path: path).journal
        let other = DirectoryProvider(name: "1", path: path)
        var names: [LedgerCore.Digest] = []
        for number in 0...2 * FragmentJournal.segmentsMax {
            let bytes = [UInt8](repeating: UInt8(number), count: FragmentJournal.segmentBytes / 2)
            let name = Fragment.digest(of: bytes[...])
            if try journal.append(bytes[...], named: name) { names.append(name) }
        }
        #expect(names.count == 2 * FragmentJournal.segmentsMax)
        for name in names.dropFirst(2) { try journal.remove(name) }
        #expect(throws: JournalError.self) { try other.checkpoint() }
        #expect(throws: JournalError.self) { try other.journal.remove(names[0]) }
        #expect(try fixture.segments().count == 1 && other.journalled().count == 2)
    }
}
