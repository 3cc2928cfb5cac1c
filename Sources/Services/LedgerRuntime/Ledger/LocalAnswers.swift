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

    /// Submits a command that this node carried out while offline. Its passkeys were checked then,
    /// and their counters would by now look like a clone's.
    ///
    /// - Returns: why the ledger refuses it for good, if it does.
    /// - Throws: if it is to be sent again.
    package func submitLate(_ transaction: UnverifiedTransaction) async throws -> RefusalReason? {
        var refusal: RefusalReason? = .contractPaused
        if try !ContractVersions.isPaused(transaction.intent.contract, state.overlay) {
            do {
                refusal = try await submit([transaction], checksPasskeys: false)[0].get().refusal
            } catch let error as NodeError where error.code == .forbidden {
                return .stampInvalid
            }
        }
        let isEarly = refusal == .outsideWindow && head.tip.timeMs <= transaction.intent.notAfterMs
        guard let passing = refusal, isEarly || passing == .contractPaused else { return refusal }
        throw NodeError(.unavailable, "the ledger does not take it yet: \(passing)")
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
