import Contracts
package import LedgerCore
package import NodeSupport

/// A copy elsewhere that must have a write before it is acknowledged.
package protocol WriteBarrier: Sendable {
    /// Why the copy takes no writes now; `nil` if it does.
    var refusal: NodeError? { get }

    /// Returns once the copy has all that was written before the call.
    func flush() async throws
}

/// What a server adds to all its ledgers.
package struct WriteGuards: Sendable {
    /// Set by `--backup-wait`.
    package var barrier: (any WriteBarrier)?
    /// Without it, only a clock that is ten years ahead is refused.
    package var clock: ClockGuard?
}

extension LedgerEngine {
    /// Waits for the barrier, and fails the accepted transactions if it does. Break-glass and the
    /// node's own housekeeping never wait.
    package func confirm(
        _ results: [Result<CommittedTransaction, any Error>],
        of transactions: [UnverifiedTransaction]
    ) async -> [Result<CommittedTransaction, any Error>] {
        guard let barrier = guards.barrier, transactions.contains(where: needsBarrier) else {
            return results
        }
        do { try await barrier.flush() } catch {
            return results.map { $0.flatMap { $0.refusal == nil ? .failure(error) : .success($0) } }
        }
        return results
    }

    private func needsBarrier(_ transaction: UnverifiedTransaction) -> Bool {
        let contract = Contracts.Name(rawValue: transaction.intent.contract)
        return contract == .records || contract != .emergency && transaction.intent.author != node
    }
}
