package import NodeSupport
import Ordering

/// Work that depends on another member or system, retried with exponential back-off.
///
/// Failures appear in the log, in the `cairn_retry_` metrics and, if they last, at `/readyz`.
/// Jobs are kept in memory only, so a worker must find its unfinished work again when it starts.
package final class RetryQueue<Job: Hashable & Sendable>: RetryStatusSource {
    private struct Failure {
        let since: ContinuousClock.Instant
        let pause: Duration
    }

    private struct State {
        var isRunning = false
        var isPerforming = false
        /// Whether the last job was cancelled, and so may be unfinished.
        var wasInterrupted = false
        var due: [Job: ContinuousClock.Instant] = [:]
        var failing: [Job: Failure] = [:]
        var hasNewJobs = false
        var failedAttempts = 0
        var lastError: String?
    }

    /// A job that is due within this time only waits to collect more changes.
    private static var collectingMax: Duration { .seconds(2) }

    private let name: String
    private let pauses: ClosedRange<Duration>
    private let warnsAfter: Duration
    private let state = Watched(State())

    /// Makes a queue, and adds it to the node's services so that it is monitored.
    ///
    /// - Parameters:
    ///   - name: such as `case-reports`. Anybody can read it at `/readyz`.
    ///   - pauses: the pause after a job's first failure, and the limit up to which it doubles.
    ///   - warnsAfter: how long a job may fail before `/readyz` says so.
    package init(
        _ name: String, _ services: FeatureServices,
        pauses: ClosedRange<Duration> = .milliseconds(250)...Duration.seconds(15),
        warnsAfter: Duration = .seconds(60)
    ) {
        self.name = name
        self.pauses = pauses
        self.warnsAfter = warnsAfter
        services.add(self, as: (any HealthSource).self, (any RetryStatusSource).self)
    }

    /// Schedules a job, once however often it is added. A failing job keeps its back-off, and one
    /// that is being performed runs again afterwards.
    ///
    /// Does nothing until `run` is called, so that no jobs pile up at a replica.
    package func add(_ job: Job, after delay: Duration = .zero) {
        let time = ContinuousClock.now + delay
        state.change { state in
            guard state.isRunning else { return }
            // Some jobs are added with every block, which must not wake the queue each time.
            if let due = state.due[job], due <= time || state.failing[job] != nil { return }
            state.due[job] = time
            state.hasNewJobs = true
        }
    }

    /// Performs jobs one at a time, in no fixed order, until the task is cancelled. A job that
    /// throws is tried again later, and does not hold back the others.
    package func run(startingWith first: [Job], _ perform: (Job) async throws -> Void) async {
        state.withLock { $0.isRunning = true }
        for job in first { add(job) }
        while !Task.isCancelled {
            let (jobs, next) = state.withLock { state in
                let now = ContinuousClock.now
                state.hasNewJobs = false
                return (state.due.filter { $0.value <= now }.map(\.key), state.due.values.min())
            }
            for job in jobs where !Task.isCancelled {
                state.withLock { state in
                    state.due[job] = nil
                    state.isPerforming = true
                }
                defer {
                    state.withLock { state in
                        state.isPerforming = false
                        state.wasInterrupted = Task.isCancelled
                    }
                }
                guard let pause = await attempt(job, { try await perform(job) }) else { continue }
                state.withLock { $0.due[job] = .now + pause }
            }
            guard jobs.isEmpty else { continue }
            if let next {
                await state.wait(atMost: next - .now) { !$0.hasNewJobs }
            } else {
                await state.wait { !$0.hasNewJobs }
            }
        }
    }

    /// Tries one job in the caller's task until it succeeds or the task is cancelled. For work that
    /// has an order of its own, or must not wait for other jobs; it needs no `run`.
    package func retry(_ job: Job, _ perform: () async throws -> Void) async {
        while let pause = await attempt(job, perform), (try? await Task.sleep(for: pause)) != nil {}
    }

    /// Ends a job's failure and its back-off: one that lasts, such as a connection, works again, or
    /// it is no longer wanted.
    package func clear(_ job: Job) { state.withLock { $0.failing[job] = nil } }

    /// Tries one job once, and reports its failure. For a loop that comes back to it anyway.
    ///
    /// - Returns: the pause before the next attempt, or `nil` if none is needed.
    @discardableResult
    package func attempt(_ job: Job, _ perform: () async throws -> Void) async -> Duration? {
        do {
            try await perform()
            clear(job)
            return nil
        } catch let error as NodeError where error.code == .memberLeft {
            // That member will not come back.
            clear(job)
            return nil
        } catch {
            guard !Task.isCancelled else { return nil }
            let reason = error.loggedReason
            return state.withLock { state in
                let earlier = state.failing[job]
                let pause = min(
                    earlier.map { $0.pause * 2 } ?? pauses.lowerBound, pauses.upperBound)
                state.failing[job] = Failure(since: earlier?.since ?? .now, pause: pause)
                state.failedAttempts += 1
                state.lastError = reason
                return pause
            }
        }
    }

    /// Whether it has run, and has finished every job that was added.
    package var isIdle: Bool {
        state.withLock { $0.isRunning && !$0.isPerforming && !$0.wasInterrupted && $0.due.isEmpty }
    }

    package var status: RetryStatus {
        let soon = ContinuousClock.now + Self.collectingMax
        return state.withLock { state in
            RetryStatus(
                name: name, isBusy: state.isPerforming || state.due.values.contains { $0 <= soon },
                failingJobs: state.failing.count, failedAttempts: state.failedAttempts,
                lastError: state.lastError)
        }
    }

    package var healthWarnings: [String] {
        let since = state.withLock { $0.failing.values.map(\.since).min() }
        guard let since, since + warnsAfter <= .now else { return [] }
        return [
            "\(name): failing for \((.now - since).components.seconds) s; retrying, see the log"
        ]
    }
}

/// What monitoring reads of a `RetryQueue`.
package struct RetryStatus: Sendable {
    package let name: String
    /// Whether a job is being performed, or is about to be.
    package let isBusy: Bool
    /// Jobs whose last attempt failed.
    package let failingJobs: Int
    /// Since the node started.
    package let failedAttempts: Int
    /// Why the newest failed attempt failed.
    package let lastError: String?
}

/// A `RetryQueue` of any kind of job.
package protocol RetryStatusSource: HealthSource {
    /// The queue's state now.
    var status: RetryStatus { get }
}
