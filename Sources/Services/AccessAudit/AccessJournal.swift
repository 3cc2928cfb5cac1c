package import ChainStore
package import LedgerCore
import NodeSupport
import RecordStore
import Synchronization

/// The audit journal: encrypted batches of events, each durable before the data it records is sent.
/// `ChainLog` handles torn tails, damage and segments; a batch's number, from 1, is its height.
package final class AccessJournal: Sendable {
    private let log: ChainLog
    private let seal: AccessSeal
    private let makeRoom: @Sendable () -> Bool
    private let isFree: @Sendable () -> Bool
    /// The number of the newest audit event.
    private let newest: Mutex<UInt64>
    /// The newest batches, so that the map need not read and decrypt them again.
    private let recent = Mutex<(batches: [Batch], bytes: Int)>(([], 0))

    /// Some seconds of events at the highest rate.
    private static let recentBytesMax = 8 << 20

    /// Smaller than the chain's, since startup reads the newest segment.
    private static let segmentBytes: UInt64 = 16 << 20
    package static let channel = "access"

    /// A batch that was read back.
    package struct Batch: Sendable {
        package let number: UInt64
        package let position: ChainPosition
        /// In order.
        package let receipts: [EncodedEvent]
    }

    /// Opens the journal, creating it if absent.
    ///
    /// - Parameters:
    ///   - makeRoom: frees space on a full disk; `false` if it has none left.
    ///   - isFree: whether this journal may use the remaining disk space.
    package init(
        directory: String, network: Digest, seal: AccessSeal, disk: any Disk = RealDisk(),
        makeRoom: @escaping @Sendable () -> Bool,
        isFree: @escaping @Sendable () -> Bool = { true }
    ) throws {
        log = try ChainLog.open(
            directory: directory, network: network, channel: AccessJournal.channel, disk: disk,
            segmentBytes: AccessJournal.segmentBytes)
        self.seal = seal
        self.makeRoom = makeRoom
        self.isFree = isFree
        newest = Mutex(0)
        guard let last = log.last else { return }
        let batch = try AccessJournal.batch(log.read(height: last), seal)
        newest.withLock { $0 = batch.receipts.last?.number ?? 0 }
    }

    /// The newest batch that is durable; `nil` where there is none.
    package var last: UInt64? { log.lastDurable }

    /// The number of audit events.
    package var count: UInt64 { newest.withLock { $0 } }

    /// Numbers events and stores them durably and atomically. Blocking.
    ///
    /// - Throws: `NodeError.storageFull` if the disk and the reserve are full.
    package func append(_ receipts: [WireAccessReceipt]) throws {
        try append(events: receipts.map { NewEvent($0) })
    }

    func append(events receipts: [NewEvent]) throws {
        try newest.withLock { newest in
            let events = receipts.enumerated().map { index, receipt in
                EncodedEvent(receipt, number: newest + UInt64(index) + 1)
            }
            // A `WireAccessBatch`.
            var batch = WireWriter(capacity: 320 * events.count)
            for event in events { batch.add(1, bytes: event.bytes) }
            let number = (log.last ?? 0) + 1
            let sealed = try seal.seal(batch.bytes, number: number)
            let position = try append(sealed, number)
            try log.sync()
            newest += UInt64(receipts.count)
            recent.withLock { recent in
                if recent.bytes > AccessJournal.recentBytesMax { recent = ([], 0) }
                recent.batches.append(Batch(number: number, position: position, receipts: events))
                recent.bytes += sealed.count
            }
        }
    }

    /// Hands over all batches after a number and forgets them; `nil` unless all are in memory.
    func takeRecent(after number: UInt64) -> [Batch]? {
        let last = self.last ?? 0
        let batches = recent.withLock { recent in
            defer { recent = ([], 0) }
            return recent.batches.filter { $0.number > number }
        }
        return batches.first?.number == number + 1 && batches.last?.number ?? 0 >= last
            ? batches : nil
    }

    private func append(_ sealed: [UInt8], _ number: UInt64) throws -> ChainPosition {
        while true {
            do {
                guard isFree() else { throw ChainLogError.full(height: number) }
                return try log.append(height: number, payload: sealed)
            } catch ChainLogError.full {
                guard makeRoom() else {
                    throw NodeError(
                        .storageFull,
                        "the disk is full, so audit events cannot be stored and reads are refused",
                        hint: "free space on the node's disk, then try again")
                }
            }
        }
    }

    // MARK: Reading

    /// Visits the durable batches from a position on, until `visit` returns `false`.
    ///
    /// - Parameter position: the first batch's position; `nil` starts at batch 1.
    package func forEach(
        from position: ChainPosition?, _ visit: (Batch) throws -> Bool
    ) throws {
        guard let last else { return }
        var records = try position.map { try log.records(at: $0) } ?? log.records(from: 1)
        while let record = try records.next(), record.height <= last {
            guard try visit(AccessJournal.batch(record, seal)) else { return }
        }
    }

    /// The batch at a place.
    package func batch(at position: ChainPosition) throws -> Batch {
        try AccessJournal.batch(log.read(position), seal)
    }

    /// Reads a record back.
    package static func batch(_ record: ChainRecord, _ seal: AccessSeal) throws -> Batch {
        let receipts = try receipts(in: seal.open(record.payload, number: record.height))
        return Batch(number: record.height, position: record.position, receipts: receipts)
    }

    /// The events of a decrypted `WireAccessBatch`.
    static func receipts(in bytes: [UInt8]) throws -> [EncodedEvent] {
        try bytes.withUnsafeBytes { message in
            var rest = message
            var events = [EncodedEvent]()
            while let field = try WireField(popping: &rest) {
                guard field.number == 1 else { throw WireField.invalid }
                events.append(try EncodedEvent(field.bytes))
            }
            return events
        }
    }
}
