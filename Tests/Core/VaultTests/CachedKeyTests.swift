import KeyValue
import LedgerCore
import TestSupport
import Testing
@testable import Vault

/// The keys that stay in memory after a read.
@Suite struct CachedKeyTests {
    enum Removal: CaseIterable { case erasure, deletion, atThePrimary }

    @Test(arguments: Removal.allCases)
    func removedKeysLeaveMemory(by removal: Removal) async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random)
        defer { stage.remove() }
        let keystore = stage.vault.keystore
        let locator = stage.versions[1].locator
        for _ in 0..<2 { try await stage.vault.expect(stage.versions[1]) }
        weak let cached = try keystore.runKeys(locator)
        #expect(cached != nil)
        switch removal {
        case .erasure: try await stage.erase(1)
        case .deletion: try keystore.delete([locator])
        case .atThePrimary:
            try keystore.mirror(
                [KeyValueRow(Keystore.slotKey(locator), nil)], durable: false)
        }
        #expect(cached == nil)
        await #expect(throws: VaultError.unknown(locator: locator)) {
            try await stage.vault.open(locator)
        }
        try await stage.vault.expect(stage.versions[0])
    }

    @Test func onlyAChangedSlotIsDecryptedAgain() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ErasedStage(&random)
        defer { stage.remove() }
        let keystore = stage.vault.keystore
        let kept = stage.versions[0].locator
        let altered = stage.versions[1].locator
        let before = try #require(try keystore.runKeys(kept))
        try await stage.vault.expect(stage.versions[1])
        let other = try #require(try keystore.store.get(Keystore.slotKey(kept)))
        try keystore.store.write(durable: false) { $0.put(Keystore.slotKey(altered), other) }
        await #expect(throws: VaultError.self) { try await stage.vault.open(altered) }
        #expect(try keystore.runKeys(kept) === before)
    }
}
