import ChainStore
import LedgerCore
import LedgerRuntime

/// A run of decoded blocks to replay at startup, with their signature checks.
///
/// Signatures are verified on all cores and across blocks, since a small block has too few to keep
/// the cores busy. Signatures by a key added within the run are checked in block order.
struct ReplayBatch {
    struct Entry {
        let record: ChainRecord
        let block: Block
        let batch: Batch
        /// Excludes undecodable submissions, as the original execution did.
        let submissions: [Submission]
    }

    private(set) var entries: [Entry] = []
    let verified: [Digest: VerifiedTransaction]
    let refused: [Digest: StampProblem]

    /// Blocks that are taken at once.
    private static let blocksMax = 64
    /// Byte limit after which no further block is taken, to bound memory.
    private static let bytesMax = 4 << 20

    /// Takes the next blocks; `nil` if there are none.
    ///
    /// - Parameters:
    ///   - submission: decodes an entry of a batch; `nil` if it is no submission.
    ///   - verified: transactions already verified, in which case none is checked here; `nil` to
    ///     check all.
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
            verified = known
            refused = [:]
            return
        }
        let stamps = await CheckedStamps(
            entries.flatMap { $0.submissions.flatMap(\.transactions) }, state: state)
        verified = stamps.byDigest
        refused = stamps.refused
    }
}
