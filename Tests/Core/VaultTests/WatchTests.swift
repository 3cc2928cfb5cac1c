import Glibc
import TestSupport
import Testing
import Threads

@testable import Vault

/// What reads do for the fragments below.
@Suite("Watched fragments", .ownThreads)
struct WatchTests {
    private func prepared(_ fixture: Fixture, size: Int = 300_000) async throws -> (
        vault: Vault, sealed: SealedVersion, fragments: [String]
    ) {
        let vault = try fixture.open()
        var random = SeededGenerator(seed: 51)
        let compartment = try vault.keystore.compartment(patient: nil, sensitivityClass: 0)
        let version = try random.version(compartment, size: size)
        let sealed = try await vault.put([version])
        return (vault, sealed[0], try fixture.files("providers"))
    }

    /// Waits until the first check in the background is over.
    private func settle(_ vault: Vault, _ sealed: SealedVersion) async throws {
        _ = try await vault.open(sealed.locator)
        await vault.waitForChecks()
    }

    @Test func aMissingFragmentComesBackWithARead() async throws {
        let fixture = Fixture()
        defer { fixture.remove() }
        let (vault, sealed, fragments) = try await prepared(fixture)
        let before = try fragments.map(fixture.read)
        for (file, bytes) in zip(fragments, before) {
            try fixture.delete(file)
            _ = try await vault.open(sealed.locator)
            #expect(try fixture.read(file) == bytes)
        }
        #expect(vault.mendedFragments == 6)
        vault.close()
    }

    @Test func twoEmptiedProvidersFillAgain() async throws {
        let fixture = Fixture()
        defer { fixture.remove() }
        let (vault, sealed, fragments) = try await prepared(fixture)
        try await settle(vault, sealed)
        try fixture.empty("providers/2")
        try fixture.empty("providers/6")
        _ = try await vault.open(sealed.locator)
        #expect(try fixture.files("providers") == fragments)
        #expect(vault.mendedFragments == 2)
        vault.close()
    }

    @Test func aChangedFragmentIsMadeAgainWithARead() async throws {
        let fixture = Fixture()
        defer { fixture.remove() }
        let (vault, sealed, fragments) = try await prepared(fixture)
        try await settle(vault, sealed)
        for file in fragments {
            let good = try fixture.read(file)
            var bad = good
            bad[good.count / 2] ^= 4
            try fixture.write(file, bad)
            _ = try await vault.open(sealed.locator)
            #expect(try fixture.read(file) == good)
        }
        vault.close()
    }

    @Test func aFragmentDamagedBeforeTheFirstReadIsFound() async throws {
        let fixture = Fixture()
        defer { fixture.remove() }
        let (vault, sealed, fragments) = try await prepared(fixture)
        let good = try fixture.read(fragments[3])
        try fixture.write(fragments[3], Array(good.dropLast(7)))
        try await settle(vault, sealed)
        #expect(try fixture.read(fragments[3]) == good)
        vault.close()
    }

    @Test func readsGoOnWhileTooManyProvidersAreAway() async throws {
        let fixture = try Fixture.caching()
        defer { fixture.remove() }
        let (vault, sealed, _) = try await prepared(fixture)
        try await settle(vault, sealed)
        for provider in 1...3 { try fixture.empty("providers/\(provider)") }
        for _ in 0..<3 { _ = try await vault.open(sealed.locator) }
        #expect(vault.mendedFragments == 0)
        vault.close()
    }

    /// One read waits for a disk that hangs, and not the next ones.
    @Test func aMendThatTookTooLongIsNotTriedAgainAtOnce() async throws {
        var fixture = Fixture()
        fixture.configuration.patience = .init(nearMilliseconds: 60_000, mendSeconds: 2)
        defer { fixture.remove() }
        let (vault, sealed, fragments) = try await prepared(fixture)
        defer { vault.close() }
        try await settle(vault, sealed)
        let path = "\(fixture.directory)/\(fragments[0])"
        try fixture.delete(fragments[0])
        #expect(mkfifo(path, 0o600) == 0)
        _ = try await vault.open(sealed.locator)
        Hanging.release([path])
        try fixture.delete(fragments[0])
        let pack = try vault.locate(sealed.locator).locations[0].pack
        #expect(vault.watch.isLacking(pack))
        #expect(await !vault.watch.checkNext())
    }

    private static let hasOtherDisk =
        Posix.disk("/dev/shm").map { $0 != Posix.disk("/tmp") } ?? false

    /// A folder that is mounted from elsewhere may hang, and with it whoever looks at a file there.
    @Test(.enabled(if: hasOtherDisk)) func noReadLooksAtAnotherDisk() async throws {
        var fixture = Fixture()
        let other = Fixture(under: "/dev/shm")
        defer {
            fixture.remove()
            other.remove()
        }
        fixture.configuration.providers[2] = DirectoryProvider(name: "3", path: other.directory)
        // A node's folder is there before its vault.
        try Posix.makeDirectories(fixture.directory)
        let (vault, sealed, _) = try await prepared(fixture)
        defer { vault.close() }
        let pack = try vault.locate(sealed.locator).locations[0].pack
        let record = try vault.catalogue.record(of: pack)
        for index in record.fragments.indices {
            let isOther = record.fragments[index].provider == "3"
            #expect((vault.fragments.ownFile(record, index) == nil) == isOther)
            #expect(vault.fragments.localFile(record, index) != nil)
        }
    }

    /// Whoever fetched a pack until it was removed does not have its fragments missed afterwards.
    @Test func nobodyMissesWhatWasRemoved() async throws {
        let fixture = Fixture()
        defer { fixture.remove() }
        let (vault, sealed, _) = try await prepared(fixture)
        defer { vault.close() }
        let pack = try vault.locate(sealed.locator).locations[0].pack
        let record = try vault.catalogue.record(of: pack)
        try vault.catalogue.collect(pack)
        let isGone = await withTaskGroup(of: Bool.self) { group in
            _ = await vault.fetching.withTurn(pack) {
                group.addTask { await vault.removeCopies(of: DoomedPack(record: record)) }
                // Until it waits for this turn.
                for _ in 0..<1_000 { await Task.yield() }
                vault.watch.owe(record)
            }
            return await group.next()
        }
        #expect(isGone == true && !vault.watch.isLacking(pack))
        await vault.waitForChecks()
        #expect(vault.providers.allSatisfy { $0.missing == 0 })
    }
}
