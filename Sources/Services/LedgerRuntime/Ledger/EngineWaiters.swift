import Contracts
import KeyValue
package import LedgerCore
import NodeSupport
import Ordering
import Synchronization

extension LedgerEngine {
    /// A caller waiting for a transaction's outcome.
    struct Waiter {
        let gathering: Gathering
        /// The transaction's place among those that are answered together.
        let place: Int
        let since = ContinuousClock.now

        /// Answers. Called once.
        func resume(with result: Result<CommittedTransaction, any Error>) {
            gathering.put(result, at: place)
        }
    }

    /// Collects the outcomes of transactions submitted together, and resumes their submitter after
    /// the last.
    final class Gathering: Sendable {
        typealias Results = [Result<CommittedTransaction, any Error>]

        private struct State {
            var results: [Result<CommittedTransaction, any Error>?]
            var missing: Int
        }

        private let state: Mutex<State>
        private let continuation: CheckedContinuation<Results, Never>

        init(_ count: Int, _ continuation: CheckedContinuation<Results, Never>) {
            state = Mutex(State(results: Array(repeating: nil, count: count), missing: count))
            self.continuation = continuation
        }

        /// Takes the answer for one place; each place gets one.
        func put(_ result: Result<CommittedTransaction, any Error>, at place: Int) {
            let all: Results? = state.withLock { state in
                guard state.results[place] == nil else { return nil }
                state.results[place] = result
                state.missing -= 1
                return state.missing == 0 ? state.results.compactMap { $0 } : nil
            }
            if let all { continuation.resume(returning: all) }
        }
    }

    /// Submits one transaction and waits for its block.
    ///
    /// - Throws: `NodeError` if it was not taken (queue full, stopped, invalid signature). A
    ///   contract's refusal is returned, not thrown.
    package func submit(_ transaction: UnverifiedTransaction) async throws -> CommittedTransaction {
        try await submit([transaction])[0].get()
    }

    /// Submits independent transactions and waits for their blocks. They may land in one block, in
    /// this order, or in several.
    ///
    /// - Returns: for each, in order, what `submit` of it alone returns or throws.
    package func submit(
        _ transactions: [UnverifiedTransaction]
    ) async -> [Result<CommittedTransaction, any Error>] {
        await confirm(submit(transactions, checksPasskeys: true), of: transactions)
    }

    func submit(
        _ transactions: [UnverifiedTransaction], checksPasskeys: Bool
    ) async -> [Result<CommittedTransaction, any Error>] {
        guard !transactions.isEmpty else { return [] }
        do {
            try await submissionGuard.withLock { $0 }?.willSubmit(transactions)
            if let problem = shared.withLock({ $0.stopped }) ?? held { throw problem }
        } catch {
            return transactions.map { _ in .failure(error) }
        }
        let checked = await StampChecker.check(transactions, state: state, recent: onBehalf.recent)
        // Half of a joint commit would be accepted alone.
        if transactions.count == 2, JointCommit.isPair(transactions[0], transactions[1]) {
            for case .failure(let error) in checked {
                return transactions.map { _ in .failure(StampRefusal.error(error)) }
            }
        }
        return await withCheckedContinuation { continuation in
            let gathering = Gathering(transactions.count, continuation)
            var valid = [(VerifiedTransaction, Waiter)]()
            for (place, result) in checked.enumerated() {
                do {
                    let verified = try result.get()
                    if checksPasskeys, let problem = try doubt(about: verified.transaction) {
                        throw problem
                    }
                    let waiter = Waiter(gathering: gathering, place: place)
                    valid.append((try sealingSigner(of: verified), waiter))
                } catch let refusal as Refusal {
                    let answer = localAnswer(
                        transactions[place], refusal: refusal.reason, timeMs: head.tip.timeMs)
                    gathering.put(.success(answer), at: place)
                } catch { gathering.put(.failure(StampRefusal.error(error)), at: place) }
            }
            enqueue(valid)
        }
    }

    private func enqueue(_ valid: [(VerifiedTransaction, Waiter)]) {
        let problem: (any Error)? = shared.withLock { shared in
            if let stopped = shared.stopped ?? holding.current { return stopped }
            for (verified, waiter) in valid {
                shared.waiters[verified.transaction.digest, default: []].append(waiter)
            }
            return nil
        }
        if let problem {
            for (_, waiter) in valid { waiter.resume(with: .failure(problem)) }
        } else if !arrivals.offer(contentsOf: valid.map(\.0)) {
            let busy = NodeError(
                .busy, "too many transactions are queued on this node",
                hint: "try again in a second")
            for (verified, _) in valid { fail(verified.transaction.digest, busy) }
        } else if ordering.decidesElsewhere {
            submitted.step()
        }
    }

    /// The transactions for the next submission; `nil` once no more can arrive.
    ///
    /// Writers who share a signature were resumed together. Those who have yet to run get their
    /// turn first, since a block for each would cost far more.
    func takeArrivals() async -> [VerifiedTransaction]? {
        guard let arrived = await arrivals.takeAll() else { return nil }
        let signed = arrived.last?.transaction.stamps.first?.batch?.size ?? 1
        guard arrived.count < signed else { return arrived }
        await withTaskExecutorPreference(globalConcurrentExecutor) {
            await CommitDelay.yield { arrivals.count }
        }
        return arrivals.count == 0 ? arrived : await arrived + (arrivals.takeAll() ?? [])
    }

    func fail(_ digest: Digest, _ error: any Error) {
        let waiters = shared.withLock { $0.waiters.removeValue(forKey: digest) ?? [] }
        for waiter in waiters { waiter.resume(with: .failure(error)) }
    }

    /// Answers those who wait for a block's transactions.
    func answer(_ block: ExecutedBlock) throws {
        let isAwaited = shared.withLock { shared in
            block.outcomes.contains { shared.waiters[$0.transaction.digest] != nil }
        }
        guard isAwaited else { return }
        let receipts = try ReceiptMaker(
            block: block, node: node, stampKey: keys.stamp(ofBlock: block.tip.height))
        let waiting = shared.withLock { shared in
            block.outcomes.map { shared.waiters.removeValue(forKey: $0.transaction.digest) ?? [] }
        }
        for (outcome, waiters) in zip(block.outcomes, waiting) where !waiters.isEmpty {
            let committed = CommittedTransaction(
                receipt: receipts.receipt(outcome), refusal: outcome.refusal,
                height: block.tip.height, timeMs: block.tip.timeMs)
            for waiter in waiters { waiter.resume(with: .success(committed)) }
        }
    }
}
