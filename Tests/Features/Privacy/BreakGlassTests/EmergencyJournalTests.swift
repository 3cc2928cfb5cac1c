@testable import BreakGlass
import ChainStore
import Crypto
import DiskTestSupport
import Identity
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import TestSupport
import Testing
import struct LedgerCore.Digest

/// The break-glass journal while disks fill up.
@Suite("Journal of emergencies", .features) struct EmergencyJournalTests {
    private let root = SymmetricKey(size: .bits256)

    private func open(_ disks: [SimulatedDisk]) throws -> EmergencyJournal {
        try EmergencyJournal(
            folders: disks.enumerated().map { ("/\($0.offset)", $0.element) }, network: .zero,
            known: 0
        ) { [root] in [root] }
    }

    private func write(_ journal: EmergencyJournal) async throws -> UInt64 {
        try await journal.write { number in
            var journalled = WireJournalledGlass()
            journalled.person = [UInt8](repeating: 1, count: Identifier.size).field
            journalled.transaction = Digest.sha256([UInt8(number)]).bytes.field
            journalled.event.number = number
            var terms = WireShareTerms()
            terms.wanted.value = "wanted-4711"
            var signed = WireSignedGlass()
            signed.journalled = Wire.encode(journalled).field
            signed.terms = Wire.encode(terms).field
            return try BrokenGlass(signed)
        }.event.number
    }

    @Test func writesAreRefusedOnlyWhenBothDisksAreFull() async throws {
        let disks = [SimulatedDisk(), SimulatedDisk()]
        let journal = try open(disks)
        #expect(try await write(journal) == 1)
        // Each has a reserve, and what follows goes to the next.
        for (number, place) in [0, 0, 1].enumerated() {
            disks[place].setCapacity(disks[place].usedBytes)
            #expect(try await write(journal) == UInt64(number) + 2)
        }
        disks[0].setCapacity(disks[0].usedBytes)
        disks[1].setCapacity(disks[1].usedBytes)
        let refused = await #expect(throws: NodeError.self) { try await write(journal) }
        #expect(refused?.code == .storageFull)
        disks[1].setCapacity(.max)
        #expect(try await write(journal) == 5)

        for disk in disks { disk.crash(seed: 7) }
        let again = try open(disks)
        #expect(again.found.map(\.event.number) == [1, 2, 3, 4, 5])
        #expect(again.found.allSatisfy { $0.terms.wanted.value == "wanted-4711" })
        #expect(try await write(again) == 6)
    }

    @Test func forgottenEventsLeaveTheDiskAndTheOthersStay() async throws {
        var random = SeededGenerator(announcing: #function)
        let disk = SimulatedDisk()
        var journal = try open([disk])
        var live: [UInt64] = []
        for _ in 0..<12 {
            for _ in 0..<Int.random(in: 0...4, using: &random) {
                live.append(try await write(journal))
            }
            live = live.filter { _ in Bool.random(using: &random) }
            try journal.forget { !live.contains($0.event.number) }
            #expect(try open([disk]).found.map(\.event.number) == live)
            guard Bool.random(using: &random) else { continue }
            disk.crash(seed: random.next())
            journal = try open([disk])
            #expect(journal.found.map(\.event.number) == live)
        }
        try journal.forget { _ in true }
        #expect(try disk.list("/0/log").isEmpty)
    }

    /// The process ended while the reserve was written.
    @Test func aReserveThatWasCutOffIsFilled() throws {
        let disk = SimulatedDisk()
        _ = try open([disk])
        let whole = try #require(disk.content("/0/reserve")?.count)
        try disk.open("/0/reserve", .readWrite).truncate(to: 0)
        _ = try open([disk])
        #expect(disk.content("/0/reserve")?.count == whole)
    }

    @Test func journalEncryptsPatientIdentifiers() async throws {
        let disk = SimulatedDisk()
        _ = try await write(try open([disk]))
        let names = try disk.list("/0/log")
        let bytes = try names.flatMap { try #require(disk.content("/0/log/\($0)")) }
        #expect(!bytes.isEmpty)
        #expect(!String(decoding: bytes, as: UTF8.self).contains("wanted-4711"))
        #expect(throws: NodeError.self) {
            try EmergencyJournal(folders: [("/0", disk)], network: .zero, known: 0) {
                [SymmetricKey(size: .bits256)]
            }
        }
        // Beside one that does not open, another one goes on from what the ledger has.
        let folders: [(path: String, disk: any Disk)] = [("/0", disk), ("/1", SimulatedDisk())]
        let other = try EmergencyJournal(folders: folders, network: .zero, known: 1) {
            [SymmetricKey(size: .bits256)]
        }
        #expect(other.problem?.contains("/0") == true)
        #expect(try await write(other) == 2)
    }
}
