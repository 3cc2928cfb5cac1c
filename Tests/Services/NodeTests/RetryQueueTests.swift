import FeatureKit
import NodeSupport
import Testing

@Suite("Work between members is retried, and its failures show")
struct RetryQueueTests {
    private let services = FeatureServices()
    private let unreachable = NodeError(.unavailable, "the clinic does not answer")

    private func queue(pause: Duration = .milliseconds(1), warnsAfter: Duration = .zero)
        -> RetryQueue<String>
    {
        RetryQueue("letters", services, pauses: pause...pause * 4, warnsAfter: warnsAfter)
    }

    /// Runs a queue until `perform` returns `true`.
    private func run(
        _ queue: RetryQueue<String>, _ jobs: [String],
        until perform: @escaping @Sendable (String) throws -> Bool
    ) async {
        await withTaskGroup(of: Void.self) { group in
            group.addTask {
                await queue.run(startingWith: jobs) {
                    if try perform($0) { withUnsafeCurrentTask { $0?.cancel() } }
                }
            }
        }
    }

    @Test func aFailingJobIsReportedUntilItSucceeds() async throws {
        let queue = queue()
        let monitored = try #require(services.all((any RetryStatusSource).self).first)
        await run(queue, ["a"]) { _ in
            let status = monitored.status
            guard status.failedAttempts == 3 else { throw unreachable }
            #expect(status.failingJobs == 1 && status.lastError == unreachable.message)
            // Anybody reads /readyz, so the reason stays in the log.
            #expect(monitored.healthWarnings.map { $0.prefix(16) } == ["letters: failing"])
            #expect(!monitored.healthWarnings.joined().contains("clinic"))
            return true
        }
        #expect(monitored.status.failingJobs == 0 && monitored.healthWarnings.isEmpty)
    }

    @Test func aFailingJobKeepsItsPauseAndHoldsNoOtherBack() async {
        let queue = queue(pause: .seconds(3_600), warnsAfter: .seconds(3_600))
        await run(queue, ["failing"]) { job in
            switch job {
            case "failing":
                queue.add("second")
                throw unreachable
            case "second":
                queue.add("failing")
                queue.add("last", after: .milliseconds(5))
                return false
            default: return true
            }
        }
        #expect(queue.status.failedAttempts == 1 && queue.healthWarnings.isEmpty)
    }

    @Test func aQueueIsBusyWhileAJobRunsOrIsAboutTo() async {
        for (delay, isBusy) in [(Duration.seconds(1), true), (.seconds(3_600), false)] {
            let queue = queue()
            await run(queue, ["first"]) { _ in
                #expect(queue.status.isBusy)
                queue.add("second", after: delay)
                return true
            }
            #expect(queue.status.isBusy == isBusy)
        }
    }

    @Test func aQueueIsIdleOnlyOnceAllItsJobsHaveFinished() async {
        let interrupted = queue()
        #expect(!interrupted.isIdle)
        await run(interrupted, ["a"]) { _ in true }
        #expect(!interrupted.isIdle)

        let finished = queue()
        await withTaskGroup(of: Void.self) { group in
            group.addTask { await finished.run(startingWith: []) { _ in } }
            while !finished.isIdle { await Task.yield() }
            group.cancelAll()
        }
        #expect(finished.isIdle)
        finished.add("late")
        #expect(!finished.isIdle)
    }

    @Test func aJobInTheCallersTaskIsRetriedToo() async {
        let queue = queue()
        var attempts = 0
        await queue.retry("a") {
            attempts += 1
            if attempts < 3 { throw unreachable }
        }
        #expect(attempts == 3 && queue.status.failedAttempts == 2)
        #expect(queue.status.failingJobs == 0)
    }
}
