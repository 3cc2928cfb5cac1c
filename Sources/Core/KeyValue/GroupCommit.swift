import Synchronization

// These types are outside the generic class, in which copying a value would look up type metadata.
private enum Wake: Sendable {
    case lead
    case done(Result<Void, any Error>)
}

private struct Waiter: Sendable {
    /// A `GroupCommit.Box`.
    let job: any AnyObject & Sendable
    let sizeBytes: Int
    let continuation: CheckedContinuation<Wake, Never>
}

private struct State {
    var waiting: [Waiter] = []
    var waitingBytes = 0
    var isLed = false
}

/// Merges concurrent jobs into one commit each, so that they share its disk writes.
///
/// The first caller leads: it commits its own job together with what waits, wakes everyone it
/// committed for, and hands the lead to the first that came meanwhile. No task is spawned; a
/// cancelled caller still waits, for its job may be on disk already.
package final class GroupCommit<Job: Sendable>: Sendable {
    private final class Box: Sendable {
        let job: Job

        init(_ job: Job) { self.job = job }
    }

    private let state = Mutex(State())
    private let commit: @Sendable ([Job]) async throws -> Void
    private let delay: CommitDelay?
    private let limits: GroupLimits

    /// `commit` makes the jobs of one group durable, all or none. A cheap one needs no delay.
    package init(
        _ limits: GroupLimits, delays: Bool = true,
        commit: @escaping @Sendable ([Job]) async throws -> Void
    ) {
        self.limits = limits
        self.commit = commit
        delay = delays ? CommitDelay() : nil
    }

    /// Returns once the job is committed; throws what the commit of its group threw. Throws
    /// `limits.busy` where too much waits already.
    package func submit(_ job: Job, sizeBytes: Int) async throws {
        let wake = await withCheckedContinuation { continuation in
            let now: Wake? = state.withLock { state in
                if !state.isLed {
                    state.isLed = true
                    return .lead
                }
                if state.waitingBytes + sizeBytes > limits.waitingBytes, !state.waiting.isEmpty {
                    return .done(.failure(limits.busy))
                }
                state.waiting.append(
                    Waiter(job: Box(job), sizeBytes: sizeBytes, continuation: continuation))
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
        func waiting() -> Int? {
            state.withLock { $0.waitingBytes < limits.bytes ? $0.waiting.count : nil }
        }
        await CommitDelay.yield(while: waiting)
        await delay?.wait(waiting)
        let others = takeOthers(beside: sizeBytes)
        delay?.note(groupOf: others.count + 1)
        let result: Result<Void, any Error>
        do {
            var jobs = [job]
            for other in others { jobs.append(unsafeDowncast(other.job, to: Box.self).job) }
            try await commit(jobs)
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

    /// Removes and returns the waiting jobs that fit into one group with the leader's own job.
    private func takeOthers(beside sizeBytes: Int) -> [Waiter] {
        state.withLock { state in
            var total = sizeBytes
            let count =
                state.waiting.firstIndex { waiter in
                    total += waiter.sizeBytes
                    return total > limits.bytes
                } ?? state.waiting.count
            let taken = Array(state.waiting.prefix(min(count, limits.jobs)))
            state.waiting.removeFirst(taken.count)
            state.waitingBytes -= taken.reduce(0) { $0 + $1.sizeBytes }
            return taken
        }
    }
}

/// How much a group takes, and how much may wait.
package struct GroupLimits: Sendable {
    let bytes: Int
    let jobs: Int
    let waitingBytes: Int
    let busy: any Error

    package init(bytes: Int, jobs: Int, waitingBytes: Int, busy: any Error) {
        self.bytes = bytes
        self.jobs = jobs
        self.waitingBytes = waitingBytes
        self.busy = busy
    }
}
