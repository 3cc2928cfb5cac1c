import Contracts
import LedgerCore
import NodeSupport
import Ordering
import Synchronization

/// When the engine gives up, or lets go of those who wait: a version that this program lacks, a
/// decision that does not come, an index without room.
extension LedgerEngine {
    /// Whether this program has what the next block needs. Where it has not, nothing more is taken;
    /// what is applied is still published and answered.
    func hasVersions() throws -> Bool {
        let next = head.tip.height + 1
        guard let lacked = try ContractVersions.lacked(at: next, state.overlay) else { return true }
        shared.withLock { shared in
            if shared.stopped == nil { shared.stopped = lacked.halt(before: next) }
        }
        arrivals.close()
        gate.close()
        ordering.close()
        return false
    }

    /// Answers those who have waited too long for another node's decision: it may still come. And
    /// lets go of submissions that no batch is expected to hold any more.
    func expire() async {
        while true {
            try? await Task.sleep(for: .milliseconds(EngineLimit.expiryPauseMs))
            if Task.isCancelled { return }
            let forgotten = ordering.takeForgotten().map { Digest.sha256($0) }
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

    /// Takes blocks over into the index. Where the disk has no room for that, those who wait for
    /// the blocks are told so; the blocks stand, and are taken over later.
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
                // Later blocks wait behind these. A server that stops waits for its requests, and
                // this one would wait for space until the server has stopped.
                answerLate()
                try await waitForSpace()
            }
        }
    }
}
