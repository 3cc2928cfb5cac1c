import LedgerCore
import TestSupport
import Testing

@testable import Vault

@Suite struct PresenceTests {
    /// Whoever takes a version for lost leaves it out for good, and disks are mounted late.
    @Test func unmountedDiskDoesNotCountAsDataLoss() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        defer { vault.close() }
        let version = try random.version(vault.own(), size: 1000)
        _ = try await vault.put([version])
        for _ in 0..<9 { _ = try await vault.put([random.version(vault.own(), size: 1000)]) }
        let disks = "\(fixture.directory)/providers"
        let away = "\(fixture.directory)/away"
        try Posix.rename(disks, to: away)
        #expect(try await !vault.isLost(version.locator))
        // The folders on which they are mounted take what is written meanwhile.
        _ = try await vault.put([random.version(vault.own(), size: 1000)])
        #expect(try await !vault.isLost(version.locator))
        try fixture.delete("providers")
        try Posix.rename(away, to: disks)
        #expect(try await !vault.isLost(version.locator))
        for pack in try vault.catalogue.packs(holding: version.locator) {
            _ = await vault.release(try vault.catalogue.record(of: pack), isHasty: false)
        }
        #expect(try await vault.isLost(version.locator))
    }
}
