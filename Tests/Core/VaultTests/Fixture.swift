import Crypto
import FoundationEssentials
import Glibc
import LedgerCore
import Synchronization
import TestSupport
import Testing

@testable import Vault

/// A vault in a directory of its own, on the real disk.
struct Fixture {
    let directory: String
    let root: SymmetricKey
    let signer: CatalogueSigner
    var configuration: VaultConfiguration

    init(under parent: String = "/tmp") {
        var generator = SystemRandomNumberGenerator()
        directory = "\(parent)/vault-test-\(Identifier(using: &generator))"
        root = SymmetricKey(size: .bits256)
        let key = Curve25519.Signing.PrivateKey()
        let publicKey = key.publicKey
        signer = CatalogueSigner(
            sign: { [UInt8](try key.signature(for: $0)) },
            verify: { publicKey.isValidSignature($1, for: $0) })
        configuration = VaultConfiguration(directory: directory)
        configuration.freeReserveBytes = 0
        configuration.cacheSparedBytes = 0
        // Other tests keep the processor busy.
        configuration.patience = .init(nearMilliseconds: 60_000, mendSeconds: 60)
    }

    /// A vault whose providers count as other disks, so that it keeps copies of its packs.
    static func caching() throws -> Fixture {
        var fixture = Fixture()
        try Posix.makeDirectories(fixture.directory)
        fixture.configuration.providers = fixture.configuration.providers.map { AwayProvider($0) }
        return fixture
    }

    /// - Parameter journals: off for tests that damage or count the files of small packs.
    func open(journals: Bool = false) throws -> Vault {
        let vault = try Vault(configuration, storageRootKey: root, signer: signer)
        vault.journalState.withLock { $0.isOn = journals }
        return vault
    }

    func inspector() throws -> VaultInspector {
        try VaultInspector(configuration, storageRootKey: root, verify: signer.verify)
    }

    func delete(_ path: String) throws {
        try FileManager.default.removeItem(atPath: "\(directory)/\(path)")
    }

    func remove() { try? FileManager.default.removeItem(atPath: directory) }

    func empty(_ path: String) throws {
        try FileManager.default.removeItem(atPath: "\(directory)/\(path)")
        try Posix.makeDirectories("\(directory)/\(path)")
    }

    /// Paths of all files below, relative to the directory.
    ///
    /// Not by `subpathsOfDirectory`: that trusts a folder's link count, so it skips an old
    /// subfolder when a concurrent put adds a new one.
    func files(_ path: String) throws -> [String] {
        try Posix.names(in: "\(directory)/\(path)").flatMap { name -> [String] in
            var isFolder = false
            let exists = FileManager.default.fileExists(
                atPath: "\(directory)/\(path)/\(name)", isDirectory: &isFolder)
            guard exists else { return [] }
            return isFolder ? try files("\(path)/\(name)") : ["\(path)/\(name)"]
        }.sorted()
    }

    /// Waits until so many fragments are there: an upload writes each pack while more comes.
    func waitForFragments(_ count: Int) async throws {
        func isDraft(_ file: String) -> Bool { file.contains("/tmp/") }
        let end = ContinuousClock.now + .seconds(60)
        while try files("providers").filter({ !isDraft($0) }).count < count {
            try #require(ContinuousClock.now < end, "no fragments came")
            try await Task.sleep(for: .milliseconds(5))
        }
    }

    func read(_ path: String) throws -> [UInt8] {
        try #require(try Posix.read("\(directory)/\(path)", sizeMax: 1 << 30))
    }

    func write(_ path: String, _ bytes: [UInt8]) throws {
        let file = try Posix.openFile("\(directory)/\(path)", O_WRONLY | O_CREAT | O_TRUNC)
        try file.write(bytes[...], at: 0)
    }

    /// Contents of all files but RocksDB's LOCK, for comparing before and after.
    func snapshot() throws -> [String: LedgerCore.Digest] {
        var all: [String: LedgerCore.Digest] = [:]
        for file in try files("") { all[file] = LedgerCore.Digest.sha256(try read(file)) }
        return all
    }
}

extension StorageBackend {
    /// Where a directory keeps a fragment.
    func file(_ name: String) -> String { "\(place)/\(FragmentPath.path(name))" }
}

extension SeededGenerator {
    mutating func digest() throws -> LedgerCore.Digest {
        let value = LedgerCore.Digest(bytes(32))
        return try #require(value)
    }

    mutating func version(
        _ compartment: KeyScope, size: Int, sidecar: Int = 20, endMs: UInt64? = nil
    ) throws -> VersionToSeal {
        VersionToSeal(
            locator: Identifier(using: &self), compartment: compartment, secret: try digest(),
            content: bytes(size), sidecar: bytes(sidecar),
            naming: try endMs.map { PendingCommit(transaction: try digest(), endMs: $0) })
    }
}

extension Vault {
    func expect(
        _ version: VersionToSeal, _ place: SourceLocation = #_sourceLocation
    ) async throws {
        let opened = try await open(
            version.locator,
            commitment: Commitment(content: version.content, secret: version.secret))
        // Unoptimised, arrays compare byte by byte.
        #expect(Data(opened.content) == Data(version.content), sourceLocation: place)
        #expect(opened.sidecar == version.sidecar, sourceLocation: place)
        #expect(opened.secret == version.secret, sourceLocation: place)
    }

    /// Does what waits in the background of a running node.
    func waitForChecks() async { while await watch.checkNext() {} }

    func own() throws -> KeyScope {
        try keystore.compartment(patient: nil, sensitivityClass: 0)
    }
}
