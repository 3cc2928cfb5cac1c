import FoundationEssentials
import Glibc
import LedgerCore
@testable import S3Backend
import TestSupport
import Testing
@testable import Vault

/// A vault whose providers are of several kinds, and fail in every way.
@Suite("Mixed providers", .serialized, .ownThreads)
struct MixedSetTests {
    private static let absence = Comment(rawValue: S3Service.absence)

    /// Puts versions of one pack and of two.
    private func fill(
        _ vault: Vault, _ random: inout SeededGenerator
    ) async throws -> [VersionToSeal] {
        let compartment = try vault.own()
        let versions = [
            try random.version(compartment, size: 3_000),
            try random.version(compartment, size: 9 << 20),
        ]
        for version in versions { _ = try await vault.put([version]) }
        return versions
    }

    /// Two directories may hang in every call: reads find the others within their patience, and the
    /// next ones do not wait at all.
    @Test(.timeLimit(.minutes(5))) func twoHangingDirectoriesHoldNoRead() async throws {
        var random = SeededGenerator(announcing: #function)
        var fixture = Fixture()
        fixture.configuration.patience = .init(nearMilliseconds: 500, mendSeconds: 1)
        defer { fixture.remove() }
        let vault = try fixture.open()
        let version = try random.version(vault.own(), size: 3_000)
        _ = try await vault.put([version])
        vault.close()
        let record = try fixture.only()
        // Data fragments, which are asked for first.
        let hung = [0, 1].map { index in
            let fragment = record.fragments[index]
            return "\(fixture.directory)/providers/\(fragment.provider)/"
                + FragmentPath.path(record.name(index))
        }
        for path in hung {
            try FileManager.default.removeItem(atPath: path)
            #expect(mkfifo(path, 0o600) == 0)
        }
        defer { Hanging.release(hung) }
        let again = try fixture.open()
        defer { again.close() }
        try fixture.empty("cache")
        try await again.expect(version)
        // Others may have been late, too, on a busy machine. These two are not asked again for a
        // while.
        for fragment in record.fragments.prefix(2) {
            #expect(again.providers.contains { $0.name == fragment.provider && $0.failures > 0 })
            #expect(again.fragments.standings.isAvoided(fragment.provider))
        }
        try fixture.empty("cache")
        try await again.expect(version)
    }

    /// Three directories and three buckets: any two may be lost, and fill again.
    @Test(
        .enabled(if: Soak.isOn, "only make soak runs it"), .enabled(if: S3Service.isThere, absence))
    func directoriesAndBucketsTogether() async throws {
        var random = SeededGenerator(announcing: #function)
        let folder = try TestFolder()
        var fixture = Fixture()
        defer { fixture.remove() }
        try fixture.mix(buckets: [2, 4, 6], in: folder)
        let first = try fixture.open()
        let versions = try await fill(first, &random)
        first.close()
        #expect(try await fixture.inspector().inspectFragments() == [])
        for lost in [[1, 2], [4, 6], [3, 5]] {
            // Each start looks packs over when they are read first.
            let vault = try fixture.open()
            for number in lost {
                let provider = fixture.configuration.providers[number - 1]
                for name in try await provider.all() { try await provider.delete(name) }
            }
            try fixture.empty("cache")
            for version in versions { try await vault.expect(version) }
            // Clouds are mended in the background.
            await vault.waitForChecks()
            #expect(try await fixture.inspector().inspectFragments() == [], "\(lost)")
            vault.close()
        }
        // Fragments of both kinds of places give the catalogue back.
        try fixture.delete("catalogue")
        try fixture.delete("index/locations")
        let outcome = try await CatalogueRebuild.run(
            fixture.configuration, storageRootKey: fixture.root, signer: fixture.signer)
        #expect(outcome.packs == 3 && outcome.lost.isEmpty)
        let rebuilt = try fixture.open()
        for version in versions { try await rebuilt.expect(version) }
        rebuilt.close()
    }

    /// Any two of six buckets silent, failing, lying or dead: every read succeeds in bounded time,
    /// and who lied is named.
    @Test(
        .enabled(if: S3Service.isThere, absence), .timeLimit(.minutes(5)),
        arguments: ["silent", "error", "lie", "slow", "endless"])
    func anyTwoBucketsMayMisbehave(_ mode: String) async throws {
        var random = SeededGenerator(announcing: "\(#function) \(mode)")
        let folder = try TestFolder()
        let service = try S3Service.shared.get()
        var fixture = Fixture()
        defer { fixture.remove() }
        try fixture.mix(buckets: 1...6, in: folder)
        let before = try fixture.open()
        let version = try random.version(before.own(), size: 3_000)
        _ = try await before.put([version])
        before.close()
        let record = try fixture.only()
        let bad = record.fragments.prefix(2).map(\.provider)
        for name in bad { try service.set(mode, below: folder.prefix(name)) }
        defer { for name in bad { try? service.set(nil, below: folder.prefix(name)) } }
        // Nobody remembers who failed.
        let vault = try fixture.open()
        defer { vault.close() }
        try fixture.empty("cache")
        let took = try await ContinuousClock().measure { try await vault.expect(version) }
        #expect(took < .seconds(10), "\(took)")
        let standings = vault.providers.filter { bad.contains($0.name) }
        if mode == "lie" {
            #expect(standings.allSatisfy { $0.wrong > 0 && $0.lastFragment != nil }, "\(standings)")
        } else {
            #expect(standings.allSatisfy { $0.wrong == 0 && $0.failures > 0 }, "\(standings)")
        }
        #expect(vault.providers.filter { !bad.contains($0.name) }.allSatisfy { $0.failures == 0 })
    }

    /// A put does not wait for one that hangs, and its fragment follows when it is back.
    @Test(.enabled(if: S3Service.isThere, absence), .timeLimit(.minutes(5)))
    func aSilentBucketGetsItsFragmentLater() async throws {
        var random = SeededGenerator(announcing: #function)
        let folder = try TestFolder()
        let service = try S3Service.shared.get()
        var fixture = Fixture()
        defer { fixture.remove() }
        try fixture.mix(buckets: [3], in: folder)
        let vault = try fixture.open()
        defer { vault.close() }
        try service.set("silent", below: folder.prefix("3"))
        defer { try? service.set(nil, below: folder.prefix("3")) }
        let clock = ContinuousClock()
        func put() async throws -> Duration {
            let version = try random.version(vault.own(), size: 1_000)
            return try await clock.measure { _ = try await vault.put([version]) }
        }
        #expect(try await put() < .seconds(10))
        // It is known by now, and nobody waits a second for it. A busy disk may take as long, once.
        var puts = 2
        while try await put() >= .seconds(1) {
            puts += 1
            try #require(puts < 7)
        }
        #expect(try await fixture.configuration.providers[0].all().count == puts)
        try service.set(nil, below: folder.prefix("3"))
        await vault.waitForChecks()
        #expect(try await fixture.configuration.providers[2].all().count == puts)
        #expect(try await fixture.inspector().inspectFragments() == [])
    }

    @Test func aPlacementThatTheResidencyPolicyForbidsIsRefused() async throws {
        var random = SeededGenerator(announcing: #function)
        var fixture = Fixture()
        defer { fixture.remove() }
        let places = ["DE", "DE", "US", "FR", "DE", "FR", nil, "DE"]
        fixture.configuration.providers = places.enumerated().map { index, jurisdiction in
            DirectoryProvider(
                name: "\(index)", path: "\(fixture.directory)/providers/\(index)",
                jurisdiction: jurisdiction)
        }
        fixture.configuration.residency = Residency(["DE"])
        do {
            _ = try fixture.open()
            Issue.record("four providers took six fragments")
        } catch VaultError.refused(let reason) {
            #expect(reason.contains("2 (US)") && reason.contains("6 (no jurisdiction)"))
        }
        fixture.configuration.residency = Residency(["DE", "FR"])
        let vault = try fixture.open()
        for _ in 0..<12 { _ = try await vault.put([try random.version(vault.own(), size: 10)]) }
        let all = try fixture.files("providers")
        #expect(all.count == 72)
        #expect(!all.contains { $0.hasPrefix("providers/2/") || $0.hasPrefix("providers/6/") })
        vault.close()
        // What lies where it may no longer is read, and not made again there.
        fixture.configuration.residency = Residency(["DE", "US", "FR"])
        let wide = try fixture.open()
        var version = try random.version(wide.own(), size: 10)
        _ = try await wide.put([version])
        while try fixture.files("providers/2").isEmpty {
            version = try random.version(wide.own(), size: 10)
            _ = try await wide.put([version])
        }
        wide.close()
        fixture.configuration.residency = Residency(["DE", "FR"])
        let narrow = try fixture.open()
        defer { narrow.close() }
        try fixture.empty("providers/2")
        try fixture.empty("cache")
        try await narrow.expect(version)
        await narrow.waitForChecks()
        #expect(try fixture.files("providers/2").isEmpty)
    }
}

extension Fixture {
    /// Makes some of the six providers buckets of the test service.
    mutating func mix(buckets: some Sequence<Int>, in folder: TestFolder) throws {
        for number in buckets {
            configuration.providers[number - 1] = try S3Provider.test("\(number)", in: folder)
        }
    }

    /// The record of the one pack that was put.
    func only() throws -> PackRecord {
        var records: [PackRecord] = []
        _ = try inspector().walk.run(from: nil) { records.append($1.pack) }
        #expect(records.count == 1)
        return try #require(records.first)
    }
}

extension StorageBackend {
    /// The names of all fragments.
    func all() async throws -> [String] {
        var names: [String] = []
        var cursor: String?
        repeat {
            let page = try await list(after: cursor)
            names += page.names
            cursor = page.next
        } while cursor != nil
        return names
    }
}
