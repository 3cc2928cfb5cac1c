import LedgerCore
import Synchronization

/// Verifies the signatures of many transactions on all cores, before they are ordered.
enum StampChecker {
    /// Transactions in one unit of work: fewer are not worth a task of their own, and more leave a
    /// core without work at the end.
    private static let chunks = 16...256
    /// Target number of work units: a few per core on most machines.
    private static let parts = 8

    /// For each transaction, in order: verified, or why not.
    static func check(
        _ transactions: [UnverifiedTransaction], state: LedgerState, recent: RecentSignatures? = nil
    ) async -> [Result<VerifiedTransaction, any Error>] {
        let recent = recent ?? RecentSignatures()
        let chunk = min(max(transactions.count / parts, chunks.lowerBound), chunks.upperBound)
        if transactions.count <= chunk { return check(transactions[...], state, recent) }
        return await withTaskGroup(
            of: (Int, [Result<VerifiedTransaction, any Error>]).self
        ) { group in
            for start in stride(from: 0, to: transactions.count, by: chunk) {
                let part = transactions[start..<min(start + chunk, transactions.count)]
                // The caller may be pinned to a single thread.
                group.addTask(executorPreference: globalConcurrentExecutor) {
                    (start, check(part, state, recent))
                }
            }
            var parts = [(Int, [Result<VerifiedTransaction, any Error>])]()
            for await part in group { parts.append(part) }
            return parts.sorted { $0.0 < $1.0 }.flatMap(\.1)
        }
    }

    private static func check(
        _ transactions: ArraySlice<UnverifiedTransaction>, _ state: LedgerState,
        _ recent: RecentSignatures
    ) -> [Result<VerifiedTransaction, any Error>] {
        var last = LastValidSignature()
        return transactions.map { transaction in
            // The records and commands of joint commits alternate, and so do their signatures.
            var unknown: EStamp?
            if let stamp = transaction.stamps.first, stamp.signature != last.signature {
                if let known = recent.find(stamp) { last = known } else { unknown = stamp }
            }
            let result = Result { try transaction.verified(after: &last) { try state.key($0) } }
            if let unknown, unknown.batch != nil, unknown.signature == last.signature {
                recent.add(last)
            }
            return result
        }
    }
}

/// The last few signatures that this node made, or verified for a batch of intents. The
/// transactions that share one are submitted separately.
final class RecentSignatures: Sendable {
    /// More than the signatures of the batches that are on their way to the ledger at once.
    private static let capacity = 32
    private let all = Mutex<[LastValidSignature]>([])

    func find(_ stamp: EStamp) -> LastValidSignature? {
        all.withLock { $0.last { $0.signature == stamp.signature } }
    }

    func add(_ valid: LastValidSignature) {
        all.withLock { all in
            if all.count == RecentSignatures.capacity { all.removeFirst() }
            all.append(valid)
        }
    }
}
