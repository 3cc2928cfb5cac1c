import Crypto
import Foundation
import LedgerCore
import TestSupport
import Testing

@testable import Vault

/// A patient's versions in one pack, and what a thief kept of every file from before an erasure.
struct ErasedStage {
    let fixture: Fixture
    let vault: Vault
    let versions: [VersionToSeal]
    /// All files as they were.
    let image: Fixture

    static let erasure = LedgerCore.Digest.sha256([1])

    init(_ random: inout SeededGenerator, count: Int = 3, size: Int = 3_000) async throws {
        fixture = try Fixture.caching()
        vault = try fixture.open()
        let compartment = try vault.keystore.compartment(
            patient: Identifier(using: &random), sensitivityClass: 0)
        versions = try (0..<count).map { _ in try random.version(compartment, size: size) }
        _ = try await vault.put(versions)
        image = fixture.elsewhere()
        try FileManager.default.copyItem(atPath: fixture.directory, toPath: image.directory)
    }

    /// All steps of erasing one of the versions.
    func erase(_ number: Int) async throws {
        let work = try vault.destroyKeys(
            of: [versions[number].locator], for: Self.erasure, plan: [7])
        #expect(try await vault.removeBytes(of: work))
        try vault.finish(work)
    }

    func remove() {
        vault.close()
        fixture.remove()
        image.remove()
    }
}

extension Fixture {
    /// The same node's vault in another folder.
    func elsewhere() -> Fixture {
        let other = Fixture()
        return Fixture(directory: other.directory, of: self)
    }

    private init(directory: String, of fixture: Fixture) {
        self.directory = directory
        root = fixture.root
        signer = fixture.signer
        configuration = VaultConfiguration(directory: directory)
        configuration.freeReserveBytes = 0
    }

    /// Takes a file or folder of another folder in place of the own one.
    func take(_ path: String, from other: Fixture) throws {
        try? delete(path)
        try FileManager.default.copyItem(
            atPath: "\(other.directory)/\(path)", toPath: "\(directory)/\(path)")
    }

    /// Files that hold these bytes.
    func holding(_ needle: [UInt8]) throws -> [String] {
        try files("").filter { file in
            Data(try read(file)).range(of: Data(needle)) != nil
        }
    }
}
