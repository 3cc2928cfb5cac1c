@testable import AccessAudit
import ChainStore
import Crypto
import DiskTestSupport
import Glibc
import KeyValue
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import Synchronization
import Testing
import struct LedgerCore.Digest

/// Audit events on a disk that loses power, and on one that is full.
@Suite("Journal of reads", .features) struct AccessJournalTests {
    private static let network = Digest.sha256(Array("network".utf8))
    private static let key = SymmetricKey(size: .bits256)

    private static func open(
        _ disk: SimulatedDisk, keys: [SymmetricKey] = [key],
        makeRoom: @escaping @Sendable () -> Bool = { false }
    ) throws -> AccessJournal {
        try AccessJournal(
            directory: "access", network: network,
            seal: AccessSeal(network: network) { keys }, disk: disk, makeRoom: makeRoom)
    }

    static func receipts(_ count: Int, subject: Identifier? = nil) -> [WireAccessReceipt] {
        (0..<count).map { number in
            var receipt = WireAccessReceipt()
            receipt.atMs = UInt64(number + 1)
            receipt.kind = "opening"
            if let subject { receipt.subject = subject.bytes.field }
            return receipt
        }
    }

    private final class Pieces: Sendable { let left = Mutex(3) }

    private static func numbers(_ journal: AccessJournal) throws -> [UInt64] {
        var numbers = [UInt64]()
        try journal.forEach(from: nil) { batch in
            numbers += try batch.receipts.map { try $0.receipt.number }
            return true
        }
        return numbers
    }

    @Test func recentBatchesMatchTheDiskAndHaveNoGap() throws {
        let journal = try Self.open(SimulatedDisk())
        for count in 1...3 { try journal.append(Self.receipts(count)) }
        let recent = try #require(journal.takeRecent(after: 1))
        #expect(recent.map(\.number) == [2, 3])
        for batch in recent {
            #expect(
                try journal.batch(at: batch.position).receipts.map(\.bytes)
                    == batch.receipts.map(\.bytes))
        }
        try journal.append(Self.receipts(1))
        #expect(journal.takeRecent(after: 1) == nil)
    }

    /// What was acknowledged is there after a crash at whatever place, with numbers without gaps.
    @Test func acknowledgedAuditEventsSurviveEveryCrash() throws {
        for seed in 0..<100 as Range<UInt64> {
            let disk = SimulatedDisk()
            var acknowledged: UInt64 = 0
            for round in 0..<4 {
                let journal = try Self.open(disk)
                for count in 1...3 {
                    try journal.append(Self.receipts(count))
                    acknowledged += UInt64(count)
                }
                // Written, and then the power goes before it is durable.
                disk.failSyncs(1)
                #expect(throws: (any Error).self) { try journal.append(Self.receipts(2)) }
                disk.failSyncs(0)
                disk.crash(seed: seed &* 4 &+ UInt64(round))
                let found = try Self.numbers(try Self.open(disk))
                #expect(found == Array(1...UInt64(found.count)), "seed \(seed)")
                #expect(UInt64(found.count) >= acknowledged, "seed \(seed)")
                acknowledged = UInt64(found.count)
            }
        }
    }

    /// Once the reserve is used up, appends are refused until there is space again.
    @Test func fullDiskAcceptsAuditEventsWhileTheReserveLasts() throws {
        let disk = SimulatedDisk(capacityBytes: 4_096)
        let pieces = Pieces()
        let journal = try Self.open(disk) {
            pieces.left.withLock { left in
                guard left > 0 else { return false }
                left -= 1
                disk.setCapacity(4_096 * UInt64(4 - left))
                return true
            }
        }
        var kept: UInt64 = 0
        let refused = #expect(throws: NodeError.self) {
            while kept < 10_000 {
                try journal.append(Self.receipts(1))
                kept += 1
            }
        }
        #expect(refused?.code == .storageFull && pieces.left.withLock { $0 } == 0)
        #expect(kept > 12_288 / 512, "the reserve was used")
        disk.setCapacity(1 << 20)
        try journal.append(Self.receipts(1))
        #expect(try Self.numbers(journal) == Array(1...kept + 1))
        // What is free may be for others.
        let other = try AccessJournal(
            directory: "other", network: Self.network,
            seal: AccessSeal(network: Self.network) { [Self.key] }, disk: disk,
            makeRoom: { false }, isFree: { false })
        #expect(throws: NodeError.self) { try other.append(Self.receipts(1)) }
    }

    /// The space is taken on the disk itself, and comes back piece by piece, also after a restart.
    @Test func theReserveIsReallyTaken() throws {
        let folder = try TestFolder()
        func takenBytes() -> Int {
            var status = stat()
            return stat(folder.path + "/reserve", &status) == 0 ? Int(status.st_blocks) * 512 : 0
        }
        AccessReserve(in: folder.path).fill()
        #expect(takenBytes() >= 16 << 20)
        let reserve = AccessReserve(in: folder.path)
        for left in (0..<16).reversed() {
            #expect(reserve.giveBack())
            #expect(takenBytes() < (left + 1) << 20, "\(left)")
        }
        #expect(!reserve.giveBack())
        reserve.fill()
        #expect(takenBytes() >= 16 << 20)
    }

    /// Another storage root key opens nothing; one that was replaced does.
    @Test func batchesOpenUnderTheNodesOwnKeysAlone() throws {
        let disk = SimulatedDisk()
        try Self.open(disk).append(Self.receipts(2))
        let newer = SymmetricKey(size: .bits256)
        #expect(throws: NodeError.self) { try Self.open(disk, keys: [newer]) }
        let journal = try Self.open(disk, keys: [newer, Self.key])
        try journal.append(Self.receipts(1))
        #expect(try Self.numbers(journal) == [1, 2, 3])
    }

    /// The root depends only on the audit events.
    @Test func mapRootDoesNotDependOnBatching() throws {
        let journal = try Self.open(SimulatedDisk())
        var random = SystemRandomNumberGenerator()
        let subjects = (0..<20).map { _ in Identifier(using: &random) }
        var batches = [AccessJournal.Batch]()
        for round in 0..<30 {
            try journal.append(
                subjects.prefix(round + 1).flatMap { Self.receipts(1, subject: $0) })
        }
        try journal.forEach(from: nil) { batch in
            batches.append(batch)
            return true
        }
        let whole = AccessMap(MemoryLedgerStore())
        let parts = AccessMap(MemoryLedgerStore())
        try whole.fold(batches)
        for batch in batches { try parts.fold([batch]) }
        let head = try whole.head
        #expect(
            try parts.head == head && head.receipts == batches.last?.receipts.last?.receipt.number)
        #expect(try parts.had(head.root) && !whole.had(.zero))
        for (place, subject) in subjects.enumerated() {
            let found = try #require(
                try parts.proof(of: AccessChain.key(of: subject.bytes), under: head.root))
            #expect(found.count == UInt64(30 - place))
        }
        #expect(try parts.proof(of: [], under: head.root)?.count == 0)
        #expect(try parts.batch(holding: head.receipts) == batches.last?.position)
        #expect(try parts.batch(holding: 2) == batches[1].position)
        #expect(try parts.batch(holding: head.receipts + 1) == nil)
    }

    @Test func anEventIsFoundUnderTheKeyOfEarlierReleases() throws {
        let journal = try Self.open(SimulatedDisk())
        let store = MemoryLedgerStore()
        let map = AccessMap(store)
        let key = [UInt8](repeating: 7, count: 16)
        try journal.append(Self.receipts(3))
        let batches = try #require(journal.takeRecent(after: 0))
        try map.fold(batches)
        #expect(throws: NodeError.self) { try map.place(of: key, 1) }
        var commit = LedgerCommit(
            height: 2, head: [], block: BlockPlace(position: batches[0].position, firstLeaf: 1))
        let name = Domain.accessChain.digest(key + [0, 0, 0, 0, 0, 0, 0, 1])
        commit.transactions = [(name, TransactionPlace(height: 1, index: 2, leaf: 3))]
        try store.commit(commit)
        #expect(try map.place(of: key, 1).index == 2)
    }

    /// - Parameter earlier: how many of the batches a release without groups has folded.
    @Test(arguments: [0, 4, 10])
    func eachRareEventIsListedOrCountedAsUngrouped(earlier: Int) throws {
        let journal = try Self.open(SimulatedDisk())
        var random = SystemRandomNumberGenerator()
        let subjects = (0..<2).map { _ in Identifier(using: &random) }
        for subject in subjects.flatMap({ Array(repeating: $0, count: 5) }) {
            var events = Self.receipts(4, subject: subject)
            events[1].rule = "emergency"
            events[2].kind = "refusal"
            try journal.append(events)
        }
        let batches = try #require(journal.takeRecent(after: 0))
        var store = MemoryLedgerStore()
        try AccessMap(store).fold(Array(batches.prefix(earlier)))
        store = try Self.withoutGroups(store)
        let map = AccessMap(store)
        try map.fold(Array(batches.dropFirst(earlier)))

        let events = try batches.flatMap(\.receipts).map { try $0.receipt }
        var reader = AccessLog.Reader(journal: journal, map: map)
        for subject in subjects {
            let all = events.filter { Identifier($0.subject) == subject }
            let ungrouped = Int(try map.ungrouped(of: subject.bytes))
            #expect(ungrouped == all.count { $0.number <= UInt64(4 * earlier) })
            for group in [EventGroup.notable, .refusal] {
                var listed = [UInt64]()
                while let place = try map.place(
                    of: subject.bytes, in: group, before: listed.last ?? .max)
                {
                    listed.append(try reader.read(at: place).receipt.number)
                }
                let expected = all.dropFirst(ungrouped).filter { EventGroup($0) == group }
                #expect(listed == Array(expected.map(\.number).reversed()))
                #expect(listed.count == 5 - ungrouped / 4)
            }
        }
    }

    /// A map's store as 0.8.0 would have written it.
    private static func withoutGroups(_ store: MemoryLedgerStore) throws -> MemoryLedgerStore {
        var rows = [LedgerRow]()
        for kind in LedgerKind.allCases where kind != .head {
            try store.forEach(kind, from: []) { key, value in
                let isOfGroups =
                    (kind == .tile && key[0] != 0) || (kind == .transaction && key[23] != 0)
                if !isOfGroups { rows.append(LedgerRow(kind, key, value)) }
                return .continue
            }
        }
        let earlier = MemoryLedgerStore()
        try earlier.load(rows, head: store.head())
        return earlier
    }

    /// After a crash the map meets each root again that the ledger may have taken meanwhile.
    @Test func theMapHasTheRootsOfBeforeACrash() throws {
        let journal = try Self.open(SimulatedDisk())
        for _ in 0..<4 { try journal.append(Self.receipts(1)) }
        let former = AccessMap(MemoryLedgerStore())
        let map = AccessMap(MemoryLedgerStore())
        var folding = AccessFolding(into: map, known: 1, begunAt: 4)
        var roots = [Digest]()
        try journal.forEach(from: nil) { batch in
            try former.fold([batch])
            roots.append(try former.head.root)
            try folding.add(batch)
            return true
        }
        try folding.finish()
        #expect(try roots.count == 4 && roots.allSatisfy { try map.had($0) })
    }
}
