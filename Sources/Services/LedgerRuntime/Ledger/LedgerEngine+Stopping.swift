import Contracts
import LedgerCore
import NodeSupport
import Ordering
import Synchronization

/// Halting and timeouts: a missing contract version, a late ordering decision, or a full disk under
/// the index.
extension LedgerEngine {
    /// Whether this release has the contract versions for the next block. If not, it stops taking
    /// transactions; applied blocks are still published and answered.
    func hasVersions() throws -> Bool {
        let next = head.tip.height + 1
        guard let lacked = try ContractVersions.lacked(at: next, state.overlay) else { return true }
        takeNoMore(because: lacked.halt(before: next))
        return false
    }

    func takeNoMore(because error: NodeError) {
        shared.withLock { shared in
            if shared.stopped == nil { shared.stopped = error }
        }
        arrivals.close()
        gate.close()
        ordering.close()
        reconfigurations.step()
    }

    /// Times out callers waiting for another node's decision, which may still come, and forgets
    /// submissions that no batch is expected to include.
    func expire() async {
        while true {
            try? await submitted.until {
                shared.withLock { !$0.waiters.isEmpty || !$0.handedIn.isEmpty }
            }
            try? await Task.sleep(for: .milliseconds(EngineLimit.expiryPauseMs))
            if Task.isCancelled { return }
            let forgotten = ordering.takeForgotten().map(HandedIn.key)
            shared.withLock { shared in
                for digest in forgotten { shared.handedIn.removeValue(forKey: digest) }
            }
            answerLate()
        }
    }

    private func answerLate() {
        let oldest = ContinuousClock.now - .milliseconds(EngineLimit.decisionWaitMs)
        let late = shared.withLock { shared in
            shared.waiters.filter { $0.value.contains { $0.since < oldest } }.map(\.key)
        }
        for digest in late { fail(digest, OrderingProblem.undecided) }
    }

    /// Indexes blocks. On a full disk their waiters get an error, but the blocks stay committed and
    /// are indexed later.
    func publishOnceThereIsSpace(
        _ blocks: [ExecutedBlock], _ publish: ([ExecutedBlock]) async throws -> Void
    ) async throws {
        while true {
            do {
                return try await publish(blocks)
            } catch let error as NodeError where error.code == .storageFull {
                for outcome in blocks.flatMap(\.outcomes) {
                    fail(outcome.transaction.digest, OrderingProblem.notShown)
                }
                // Time out later blocks' waiters too. Otherwise shutdown would wait for their
                // requests, which wait for disk space.
                answerLate()
                try await waitForSpace()
            }
        }
    }
}
