import Synchronization

/// Merges concurrent jobs into one commit each, so that they share its disk writes.
///
/// The first caller leads: it commits its own job together with what waits, wakes everyone it
/// committed for, and hands the lead to the first that came meanwhile. No task is spawned; a
/// cancelled caller still waits, for its job may be on disk already.
///
/// Under load the leader first waits briefly for more jobs, like PostgreSQL's `commit_delay`:
/// every group costs a file and an fsync on each backend, and a block of the ledger.
package final class GroupCommit<Job: Sendable>: Sendable {
    private enum Wake: Sendable {
        case lead
        case done(Result<Void, any Error>)
    }

    private struct Waiter: Sendable {
        let job: Job
        let sizeBytes: Int
        let continuation: CheckedContinuation<Wake, Never>
    }

    private struct State {
        var waiting: [Waiter] = []
        var waitingBytes = 0
        var isLed = false
        /// Jobs in the previous group.
        var lastCount = 0
    }

    private let state = Mutex(State())
    private let commit: @Sendable ([Job]) async throws -> Void
    private let delays: Bool

    /// The size of group that shows load. A few writers are never delayed.
    private static var busyCount: Int { 8 }
    /// The leader pauses again while jobs keep arriving: 6 ms at most, a fraction of the time that
    /// a write takes under such load.
    private static var pause: Duration { .milliseconds(2) }
    private static var pausesMax: Int { 3 }

    /// - Parameters:
    ///   - delays: `false` where a commit is too cheap to be worth waiting for more jobs.
    ///   - commit: makes the jobs of one group durable, all or none.
    package init(delays: Bool = true, commit: @escaping @Sendable ([Job]) async throws -> Void) {
        self.commit = commit
        self.delays = delays
    }

    /// Returns once the job is committed; throws what the commit of its group threw. Throws
    /// `busy` where too much waits already.
    package func submit(_ job: Job, sizeBytes: Int) async throws {
        let wake = await withCheckedContinuation { continuation in
            let now: Wake? = state.withLock { state in
                if !state.isLed {
                    state.isLed = true
                    return .lead
                }
                if state.waitingBytes + sizeBytes > Limits.waitingBytes, !state.waiting.isEmpty {
                    return .done(.failure(VaultError.busy("too many writes are waiting")))
                }
                state.waiting.append(
                    Waiter(job: job, sizeBytes: sizeBytes, continuation: continuation))
                state.waitingBytes += sizeBytes
                return nil
            }
            if let now { continuation.resume(returning: now) }
        }
        switch wake {
        case .done(let result): try result.get()
        case .lead: try await lead(job, sizeBytes: sizeBytes)
        }
    }

    private func lead(_ job: Job, sizeBytes: Int) async throws {
        if delays { await gather() }
        let others = takeOthers(beside: sizeBytes)
        let result: Result<Void, any Error>
        do {
            try await commit([job] + others.map(\.job))
            result = .success(())
        } catch { result = .failure(error) }
        for other in others { other.continuation.resume(returning: .done(result)) }
        let next: Waiter? = state.withLock { state in
            guard let next = state.waiting.first else {
                state.isLed = false
                return nil
            }
            state.waiting.removeFirst()
            state.waitingBytes -= next.sizeBytes
            return next
        }
        next?.continuation.resume(returning: .lead)
        try result.get()
    }

    private func gather() async {
        guard state.withLock({ $0.lastCount }) >= Self.busyCount else { return }
        var seen = -1
        for _ in 0..<Self.pausesMax {
            let (count, bytes) = state.withLock { ($0.waiting.count, $0.waitingBytes) }
            guard count > seen, count < Limits.packVersions, bytes < Limits.packPlaintextBytes
            else { return }
            seen = count
            try? await Task.sleep(for: Self.pause)
        }
    }

    /// What waits and fits into one pack with the leader's own job.
    private func takeOthers(beside sizeBytes: Int) -> [Waiter] {
        state.withLock { state in
            var total = sizeBytes
            let count =
                state.waiting.firstIndex { waiter in
                    total += waiter.sizeBytes
                    return total > Limits.packPlaintextBytes
                } ?? state.waiting.count
            let taken = Array(state.waiting.prefix(min(count, Limits.packVersions)))
            state.waiting.removeFirst(taken.count)
            state.lastCount = taken.count + 1
            state.waitingBytes -= taken.reduce(0) { $0 + $1.sizeBytes }
            return taken
        }
    }
}
