import CairnKit
import FoundationEssentials

/// What a member's nodes have added to the ledger.
struct Usage: Codable, Equatable, Sendable {
    var transactions: UInt64 = 0
    /// Of these transactions, which every node stores.
    var ledgerBytes: UInt64 = 0
    /// The padded sizes of the versions that they name, which the member stores.
    var recordBytes: UInt64 = 0

    /// Sizes of records are the submitting node's word, so their sum saturates.
    mutating func add(_ other: Usage) {
        let most = NodeStatus.numberMax
        transactions += other.transactions
        ledgerBytes += other.ledgerBytes
        recordBytes = min(recordBytes + min(other.recordBytes, most), most)
    }
}

/// Usage in the blocks `first..<next`.
struct UsageTally: Codable, Equatable, Sendable {
    /// 0, unless the node began from a snapshot.
    let first: UInt64
    var next: UInt64
    /// Of the last block counted, in hex.
    var hash = ""
    /// By month (YYYY-MM, UTC, of the block's time), then by member.
    var months: [String: [String: Usage]] = [:]
}

/// Counts usage from the chain when it is asked for, and keeps the sums in a file so that each
/// block is read once.
final class UsageCounter: Sendable {
    private let reader: LedgerReader
    private let path: String
    private let counting = Mutex(())

    /// A thousand members for fifty years.
    private static let fileBytesMax = 128 << 20
    /// The file begins with the SHA-256 of its JSON.
    private static let digestBytes = 32

    init(_ reader: LedgerReader, directory: DataDirectory) {
        self.reader = reader
        path = directory.path + "/usage"
    }

    /// Counts on through block `head`, or as far as the time allows but at least one block. It
    /// blocks on the disk.
    func count(through head: UInt64, atMost time: Duration) throws -> UsageTally {
        let end = ContinuousClock.now + time
        return try counting.withLock { _ in
            let first = reader.firstBody ?? head + 1
            var tally = try kept(from: first) ?? UsageTally(first: first, next: first)
            guard tally.next <= head else { return tally }
            repeat {
                try add(try reader.whole(tally.next), to: &tally)
            } while tally.next <= head && ContinuousClock.now < end
            let json = [UInt8](try JSONEncoder().encode(tally))
            do {
                try FileSystem.write(Digest.sha256(json).bytes + json, to: path, mode: 0o600)
            } catch  where tally.next > head {
                // A full disk withholds no finished count. An unfinished one could never go on.
                FailureLog.note("writing the usage cache", error)
            }
            return tally
        }
    }

    /// `nil` where the file is missing, damaged, or of another chain, as after a restore.
    private func kept(from first: UInt64) throws -> UsageTally? {
        let bytes = FailureLog.attempt("reading the usage cache") {
            try FileSystem.isAbsent(path)
                ? nil : FileSystem.read(path, limitBytes: Self.fileBytesMax)
        }
        guard let bytes else { return nil }
        let json = Array(bytes.dropFirst(UsageCounter.digestBytes))
        guard bytes.starts(with: Digest.sha256(json).bytes),
            let tally = try? JSONDecoder().decode(UsageTally.self, from: Data(json)),
            tally.first == first, tally.next > first,
            let header = try reader.headerBytes(tally.next - 1),
            tally.hash == "\(BlockHash.of(header: header))"
        else { return nil }
        return tally
    }

    /// Refused transactions are left out: whoever orders could name any node as their sender.
    private func add(_ block: Block, to tally: inout UsageTally) throws {
        let timeMs = try Header(bytes: block.headerBytes).timeMs
        let month = String(FHIRTime.date(Int64(clamping: timeMs)).dropLast("-DD".count))
        let refused = Set(block.refusals.map(\.index))
        var index = 0
        for submission in try block.executedSubmissions() {
            var usage = Usage()
            for transaction in submission.transactions {
                defer { index += 1 }
                guard !refused.contains(index) else { continue }
                usage.add(Usage(transactions: 1, ledgerBytes: UInt64(transaction.bytes.count)))
                for write in transaction.attachment.writes where write.satisfiedBy == nil {
                    usage.add(Usage(recordBytes: write.paddedSizeBytes))
                }
            }
            guard usage.transactions > 0, let node = try reader.state.node(submission.node) else {
                continue
            }
            let member = Hex.encode(node.description_p.member)
            tally.months[month, default: [:]][member, default: Usage()].add(usage)
        }
        tally.next += 1
        tally.hash = "\(BlockHash.of(header: block.headerBytes))"
    }
}
