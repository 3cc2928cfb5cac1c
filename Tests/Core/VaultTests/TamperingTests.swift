import Foundation
import KeyValue
import LedgerCore
import Synchronization
import TestSupport
import Testing
@testable import Vault
@testable import VaultSharing

/// What was altered, cut, exchanged or put back is refused, and the error says which it was.
@Suite("Tampering", .ownThreads)
struct TamperingTests {
    /// Why something is damaged; `nil` where it is not.
    private func reason(_ body: () async throws -> Void) async throws -> String? {
        do {
            try await body()
            return nil
        } catch VaultError.damaged(_, let reason) { return reason }
    }

    @Test func fragments() async throws {
        var random = SeededGenerator(announcing: #function)
        let stage = try await ScrubStage(&random, packs: 2)
        defer { stage.remove() }
        let record = try stage.records()[0]
        let other = try stage.records()[1]
        let store = try stage.fixture.inspector().fragments
        let path = stage.path(record, 1)
        let good = try stage.fixture.read(path)
        var altered = good
        altered[good.count - 1] ^= 1
        for (bytes, expected) in [
            (good, nil), (altered, "its bytes were altered"),
            (Array(good.dropLast(9)), "truncated"),
            (Array(good.prefix(20)), "truncated"),
            (
                try stage.fixture.read(stage.path(record, 2)),
                "its header identifies it as fragment 2 of pack \(record.pack)"
            ),
            // An older one, under this one's name.
            (
                try stage.fixture.read(stage.path(other, 1)),
                "its header identifies it as fragment 1 of pack \(other.pack)"
            ),
        ] as [([UInt8], String?)] {
            try stage.fixture.write(path, bytes)
            #expect(try await reason { _ = try await store.read(record, 1) } == expected)
        }
        try stage.fixture.delete(path)
        #expect(try await reason { _ = try await store.read(record, 1) } == "missing")
    }

    @Test func slots() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        defer { vault.close() }
        let versions = try (0..<2).map { _ in try random.version(vault.own(), size: 10) }
        _ = try await vault.put(versions)
        let keystore = vault.keystore
        let keys = versions.map { Keystore.slotKey($0.locator) }
        let good = try #require(try keystore.store.get(keys[0]))
        let other = try #require(try keystore.store.get(keys[1]))
        func changed(_ change: (inout WireSlot) -> Void) throws -> [UInt8] {
            var slot = try Wire.decode(WireSlot.self, from: good, what: "slot", limitBytes: 1_000)
            change(&slot)
            return Wire.encode(slot)
        }
        var altered = good
        altered[good.count - 1] ^= 1
        let stranger = Identifier(using: &random)
        for (row, expected) in [
            (good, nil), (altered, "altered, or belongs to another version"),
            (other, "altered, or belongs to another version"),
            (try changed { $0.sealed.removeLast(5) }, "truncated"),
            (Array(good.dropLast(5)), "cannot be decoded"),
            (
                try changed { $0.epoch = 7 },
                "its epoch differs from that of its key scope"
            ),
            (
                try changed { $0.handle = Data(stranger.bytes) },
                "its key scope is not in this keystore"
            ),
        ] as [([UInt8], String?)] {
            try keystore.store.write(durable: false) { $0.put(keys[0], row) }
            #expect(try await reason { _ = try keystore.slot(versions[0].locator) } == expected)
        }
    }

    @Test func keyrings() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let vault = try fixture.open()
        defer { vault.close() }
        let keystore = vault.keystore
        let own = try vault.own().handle
        let patient = try keystore.compartment(
            patient: Identifier(using: &random), sensitivityClass: 0
        ).handle
        func row(_ handle: Identifier) throws -> [UInt8] {
            try #require(try keystore.store.get([2] + handle.bytes))
        }
        let before = try row(own)
        // What an erasure does: a thief who kept the row puts it back.
        try keystore.rotate([own])
        let good = try row(own)
        var altered = good
        altered[good.count - 1] ^= 1
        let wrapping = keystore.generation.withLock {
            $0.candidates(own, StorageKeys(root: fixture.root))
        }
        let isOld = "its keyring was altered, or is older than the newest keys"
        for (row, expected) in [
            (good, nil), (altered, isOld), (before, isOld),
            (Array(good.dropLast(5)), "its keyring cannot be decoded"),
            (try row(patient), "the stored keyring belongs to another key scope"),
        ] as [([UInt8], String?)] {
            #expect(
                try await reason { _ = try Keyring(row, of: own, wrapping: wrapping) } == expected)
        }
    }

    /// Catalogue and lookup store of before agree with each other; the keys remember more.
    @Test func anOlderCatalogueThatWasPutBack() async throws {
        var random = SeededGenerator(announcing: #function)
        let fixture = Fixture()
        defer { fixture.remove() }
        let older = fixture.elsewhere()
        defer { older.remove() }
        let parts = ["catalogue", "index/locations"]
        for count in [1, 2] {
            let vault = try fixture.open()
            for _ in 0..<count { _ = try await vault.put([random.version(vault.own(), size: 10)]) }
            try vault.requireNewestCatalogue()
            vault.close()
            guard count == 1 else { continue }
            try Posix.makeDirectories("\(older.directory)/index")
            for part in parts { try older.take(part, from: fixture) }
        }
        for part in parts { try fixture.take(part, from: older) }
        let vault = try fixture.open()
        defer { vault.close() }
        #expect(throws: VaultError.olderCatalogue(records: 1, known: 3)) {
            try vault.requireNewestCatalogue()
        }
        // As a restore has it.
        try vault.acceptCatalogue()
        try vault.requireNewestCatalogue()
    }
}
