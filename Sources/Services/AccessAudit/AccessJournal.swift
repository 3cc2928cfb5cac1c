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
        try newest.withLock { newest in
            var batch = WireAccessBatch()
            batch.receipts = receipts.enumerated().map { index, receipt in
                var receipt = receipt
                receipt.number = newest + UInt64(index) + 1
                return Wire.encode(receipt).field
            }
            let number = (log.last ?? 0) + 1
            try append(seal.seal(Wire.encode(batch), number: number), number)
            try log.sync()
            newest += UInt64(receipts.count)
        }
    }

    private func append(_ sealed: [UInt8], _ number: UInt64) throws {
        while true {
            do {
                guard isFree() else { throw ChainLogError.full(height: number) }
                try log.append(height: number, payload: sealed)
                return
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

    /// Visits durable batches from a place on, until it is told to stop.
    ///
    /// - Parameter position: of the first one; without it that is batch 1.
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
            var (rest, events) = (message, [EncodedEvent]())
            while let field = try WireField(popping: &rest) {
                guard field.number == 1 else { throw WireField.invalid }
                events.append(try EncodedEvent(field.bytes))
            }
            return events
        }
    }
}
