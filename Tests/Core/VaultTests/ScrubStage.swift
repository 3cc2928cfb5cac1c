import FoundationEssentials
import Glibc
import LedgerCore
import Synchronization
import TestSupport
import Testing

@testable import Vault

/// A vault with some packs, whose fragments are harmed and looked over.
struct ScrubStage {
    var fixture = Fixture()
    private(set) var versions: [VersionToSeal] = []

    /// - Parameter providers: as many folders.
    init(_ random: inout SeededGenerator, packs: Int = 3, providers: Int = 6) async throws {
        fixture.configuration.providers = (1...providers).map {
            DirectoryProvider(name: "\($0)", path: "\(fixture.directory)/providers/\($0)")
        }
        let vault = try fixture.open()
        defer { vault.close() }
        let compartment = try vault.own()
        for _ in 0..<packs {
            let version = try random.version(compartment, size: 1_000)
            _ = try await vault.put([version])
            versions.append(version)
        }
    }

    /// The records of all packs, in the order of the catalogue.
    func records() throws -> [PackRecord] {
        var records: [Identifier: PackRecord] = [:]
        _ = try fixture.inspector().walk.run(from: nil) {
            records[$1.pack.pack] = $1.isCollected ? nil : $1.pack
        }
        return records.values.sorted { $0.pack < $1.pack }
    }

    func path(_ record: PackRecord, _ index: Int, at provider: String? = nil) -> String {
        let place = provider ?? record.fragments[index].provider
        return "providers/\(place)/\(FragmentPath.path(record.name(index)))"
    }

    /// Puts a fragment into another provider's folder.
    func misplace(_ record: PackRecord, _ index: Int, at provider: String) throws {
        let bytes = try fixture.read(path(record, index))
        let target = path(record, index, at: provider)
        try Posix.makeDirectories(
            "\(fixture.directory)/\(target.split(separator: "/").dropLast().joined(separator: "/"))"
        )
        try fixture.write(target, bytes)
        try fixture.delete(path(record, index))
    }

    func corrupt(_ record: PackRecord, _ index: Int) throws {
        var bytes = try fixture.read(path(record, index))
        bytes[bytes.count / 2] ^= 8
        try fixture.write(path(record, index), bytes)
    }

    /// Everything reads, also where two providers are lost, and nothing is amiss.
    func expectWhole(_ note: String = "", _ place: SourceLocation = #_sourceLocation) async throws {
        let inspector = try fixture.inspector()
        let findings = await inspector.inspectFragments() + inspector.inspectCatalogue()
        #expect(findings == [], "\(note)", sourceLocation: place)
        try await expectReadable(place)
    }

    /// Everything reads from fragments alone.
    func expectReadable(_ place: SourceLocation = #_sourceLocation) async throws {
        let vault = try fixture.open()
        defer { vault.close() }
        try fixture.empty("cache")
        for version in versions { try await vault.expect(version, place) }
    }

    func remove() { fixture.remove() }
}

extension Scrubber {
    /// One whose clock stands still: it does what it is asked.
    convenience init(_ vault: Vault) { self.init(vault, clock: { 0 }) }

    /// Does all that is due, drains first.
    func settle() async throws { while try await step() {} }
}

/// A process that is killed at one of its calls: whatever it does to disks from then on fails.
final class Life: Sendable {
    private let calls: Mutex<(made: Int, last: Int)>

    init(calls: Int = .max) { self.calls = Mutex((0, calls)) }

    var made: Int { calls.withLock { $0.made } }
    var isOver: Bool { calls.withLock { $0.made >= $0.last } }

    func call() throws {
        let isOver = calls.withLock { calls in
            guard calls.made < calls.last else { return true }
            calls.made += 1
            return false
        }
        if isOver { throw VaultError.away(place: "process", reason: "it was killed") }
    }

    /// The fixture's vault, as this process opens it.
    func open(_ fixture: Fixture) throws -> Vault {
        var configuration = fixture.configuration
        configuration.providers = configuration.providers.map { Mortal(provider: $0, life: self) }
        let signer = fixture.signer
        return try Vault(
            configuration, storageRootKey: fixture.root,
            signer: CatalogueSigner(
                sign: {
                    try self.call()
                    return try signer.sign($0)
                }, verify: signer.verify))
    }
}

/// A provider as such a process reaches it.
private struct Mortal: StorageBackend {
    let provider: any StorageBackend
    let life: Life

    var name: String { provider.name }
    var jurisdiction: String? { provider.jurisdiction }
    var place: String { provider.place }

    func prepare() throws { try provider.prepare() }

    func put(_ name: String, _ bytes: ArraySlice<UInt8>) async throws {
        try life.call()
        try await provider.put(name, bytes)
    }

    func get(_ name: String, _ range: Range<Int>?) async throws -> [UInt8]? {
        try life.call()
        return try await provider.get(name, range)
    }

    func head(_ name: String) async throws -> Int? {
        try life.call()
        return try await provider.head(name)
    }

    func list(after cursor: String?) async throws -> ProviderPage {
        try life.call()
        return try await provider.list(after: cursor)
    }

    func delete(_ name: String) async throws {
        try life.call()
        try await provider.delete(name)
    }

    func localFile(_ name: String) -> String? { provider.localFile(name) }
}
