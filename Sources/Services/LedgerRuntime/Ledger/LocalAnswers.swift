package import Contracts
package import LedgerCore
import NodeSupport

extension WriteReceipt {
    /// Whether no block has decided the transaction, so that the receipt proves nothing.
    package var isPending: Bool { headerBytes.isEmpty }
}

/// What the outbox needs to decide a transaction without a block.
extension LedgerEngine {
    /// Verifies signatures as `submit` does.
    package func verify(_ transactions: [UnverifiedTransaction]) async
        -> [Result<VerifiedTransaction, any Error>]
    {
        await StampChecker.check(transactions, state: state, recent: onBehalf.recent)
            .map { $0.mapError(StampRefusal.error) }
    }

    /// Records the use of a transaction's passkeys, and throws if one may be cloned.
    package func checkPasskeys(of transaction: UnverifiedTransaction) throws {
        if let problem = try doubt(about: transaction) { throw problem }
    }

    /// The answer for a transaction that this node has queued, or refused by itself.
    package func localAnswer(
        _ transaction: UnverifiedTransaction, refusal: RefusalReason?, timeMs: UInt64
    ) -> CommittedTransaction {
        CommittedTransaction(
            receipt: WriteReceipt(
                transaction: transaction.id, digest: transaction.digest,
                refused: refusal?.rawValue, index: 0, path: [], headerBytes: [], node: node,
                signature: []),
            refusal: refusal, height: PendingWrites.height, timeMs: timeMs)
    }
}

extension LedgerState {
    /// Returns a transaction id, or throws `NodeError.conflict` if it waits in the outbox.
    package func requireNotPending(_ id: Digest) throws -> Digest {
        guard pending.transaction(id) != nil else { return id }
        throw NodeError(
            .conflict, "this write is not on the ledger yet: it waits in this node's outbox",
            hint: "ask again once the node has reconnected; /readyz shows how many writes wait")
    }
}
