import ChainStore
import LedgerCore
import LedgerRuntime

/// Some blocks of the chain that a start applies again, taken apart, and what is known of their
/// stamps.
///
/// These are checked over all cores, as when the blocks were made, and for several blocks at once:
/// a small one has too few to keep them busy. A key that comes with one of these blocks is not
/// known yet; what is stamped by it is checked at its place.
struct ReplayBatch {
    struct Entry {
        let record: ChainRecord
        let block: Block
        let batch: Batch
        /// Without those that did not decode when the block was made, either.
        let submissions: [Submission]
    }

    private(set) var entries: [Entry] = []
    let verified: [Digest: VerifiedTransaction]
    let refused: [Digest: StampProblem]

    /// Blocks that are taken at once.
    private static let blocksMax = 64
    /// Their bytes, after which no further one is taken: bounds the memory.
    private static let bytesMax = 4 << 20

    /// Takes the next blocks; `nil` where there are none.
    ///
    /// - Parameters:
    ///   - submission: reads an entry of a batch; `nil` where it is no submission.
    ///   - verified: transactions whose stamps are known to hold, and no other is checked here;
    ///     `nil` to check all.
    init?(
        _ records: inout ChainWalk, state: LedgerState, submission: ([UInt8]) -> Submission?,
        verified known: [Digest: VerifiedTransaction]?
    ) async throws {
        var bytes = 0
        while entries.count < ReplayBatch.blocksMax, bytes < ReplayBatch.bytesMax,
            let record = try records.next()
        {
            bytes += record.payload.count
            let block = try Block(bytes: record.payload)
            let batch = try Batch(bytes: block.batchBytes)
            entries.append(
                Entry(
                    record: record, block: block, batch: batch,
                    submissions: batch.submissions.compactMap(submission)))
        }
        if entries.isEmpty { return nil }
        if let known {
            (verified, refused) = (known, [:])
            return
        }
        let stamps = await CheckedStamps(
            entries.flatMap { $0.submissions.flatMap(\.transactions) }, state: state)
        (verified, refused) = (stamps.byDigest, stamps.refused)
    }
}
