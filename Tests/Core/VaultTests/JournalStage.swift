import LedgerCore
import TestSupport
import Testing

@testable import Vault

/// An open vault with small versions in its journals, a pack each.
struct JournalStage {
    let fixture: Fixture
    let vault: Vault
    private(set) var versions: [VersionToSeal] = []

    init(
        _ random: inout SeededGenerator, writes: Int = 3, in fixture: Fixture = Fixture()
    ) async throws {
        self.fixture = fixture
        vault = try fixture.open(journals: true)
        for _ in 0..<writes { try await write(&random) }
    }

    mutating func write(_ random: inout SeededGenerator) async throws {
        let size = Int.random(in: 200...3_000, using: &random)
        let version = try random.version(vault.own(), size: size)
        _ = try await vault.put([version])
        versions.append(version)
    }

    /// The files that a kill would leave now.
    func killed() -> Fixture {
        var image = fixture.elsewhere()
        image.configuration.patience = fixture.configuration.patience
        fixture.image(to: image)
        return image
    }

    /// The fragments of a version's pack.
    func fragments(of version: VersionToSeal) async throws -> [[UInt8]] {
        let record = try vault.catalogue.record(of: vault.packs(of: [version])[0])
        var all: [[UInt8]] = []
        for index in 0..<6 { all.append(Array(try await vault.fragments.read(record, index))) }
        return all
    }

    func remove() {
        vault.close()
        fixture.remove()
    }
}

extension Fixture {
    func segments() throws -> [String] {
        try files("providers").filter { $0.contains("/journal/") }
    }

    var isMarked: Bool { Posix.exists("\(directory)/catalogue/\(Vault.journalMarker)") }

    /// Starts after a crash: these versions read, and no fragment is lacking or left over.
    func recover(_ versions: [VersionToSeal], _ note: Comment? = nil) async throws {
        let vault = try open(journals: true)
        for version in versions { try await vault.expect(version) }
        await vault.waitForChecks()
        var sweep = FragmentSweep(vault)
        repeat { _ = try await sweep.step() } while sweep.isLooking
        vault.close()
        #expect(try segments() == [] && !isMarked, note)
        #expect(try inspector().inspectCatalogue() == [], note)
        #expect(try await inspector().inspectFragments() == [], note)
    }
}
