package import ChainStore
package import LedgerCore
import NodeSupport
import Synchronization

/// The journal of reads: receipts in batches, sealed, each durable before anything goes out of what
/// it tells. Torn tails, damage and segments are `ChainLog`'s matter; a batch's number, from 1 on,
/// is its height.
package final class AccessJournal: Sendable {
    private let log: ChainLog
    private let seal: AccessSeal
    private let makeRoom: @Sendable () -> Bool
    private let isFree: @Sendable () -> Bool
    /// The number of the newest receipt.
    private let newest: Mutex<UInt64>

    /// Shorter than the chain's: a start reads the newest one.
    private static let segmentBytes: UInt64 = 16 << 20
    package static let channel = "access"

    /// A batch that was read back.
    package struct Batch: Sendable {
        package let number: UInt64
        package let position: ChainPosition
        /// With their exact bytes, in the order of their numbers.
        package let receipts: [(bytes: [UInt8], receipt: WireAccessReceipt)]
    }

    /// Opens it, made if absent.
    ///
    /// - Parameters:
    ///   - makeRoom: asked where the disk is full; `false` where it has nothing to give.
    ///   - isFree: whether what the disk has left is for this journal.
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
        newest.withLock { $0 = batch.receipts.last?.receipt.number ?? 0 }
    }

    /// The newest batch that is durable; `nil` where there is none.
    package var last: UInt64? { log.lastDurable }

    /// How many receipts there are.
    package var count: UInt64 { newest.withLock { $0 } }

    /// Numbers receipts and makes them durable, all or none. Blocking.
    ///
    /// - Throws: `NodeError.storageFull` where nothing more can be made durable.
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
        let what = "audit events"
        let batch = try Wire.decode(
            WireAccessBatch.self, from: seal.open(record.payload, number: record.height),
            what: what, limitBytes: ChainLimits.payloadBytesMax)
        return Batch(
            number: record.height, position: record.position,
            receipts: try batch.receipts.map { field in
                let bytes = [UInt8](field)
                return (
                    bytes,
                    try Wire.decode(
                        WireAccessReceipt.self, from: bytes, what: what,
                        limitBytes: AccessListFile.receiptBytesMax)
                )
            })
    }
}
