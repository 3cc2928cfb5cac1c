import Testing

@testable import Ordering

/// Waiting for a state that others change.
@Suite("Watched state", .timeLimit(.minutes(10)))
struct WatchedTests {
    @Test func aWaitEndsWithItsConditionOrItsTimeAndWithNothingElse() async {
        let watched = Watched(0)
        await watched.wait(atMost: .seconds(3_600)) { $0 != 0 }

        let start = ContinuousClock.now
        async let waiting: Void = watched.wait(atMost: .milliseconds(50)) { $0 < 1_000 }
        for _ in 0..<10 {
            try? await Task.sleep(for: .milliseconds(2))
            watched.change { $0 += 1 }
        }
        await waiting
        #expect(ContinuousClock.now - start >= .milliseconds(50))

        async let changed: Void = watched.wait(atMost: .seconds(3_600)) { $0 < 1_000 }
        watched.change { $0 = 1_000 }
        await changed
    }

    @Test func waitsThatShareTimersEachEndAtTheirOwnTime() async {
        let watched = Watched(0)
        async let long: Void = watched.wait(atMost: .seconds(3_600)) { $0 == 0 }
        await withDiscardingTaskGroup { group in
            for ms in [20, 40, 5, 20, 0, -1] {
                group.addTask {
                    let start = ContinuousClock.now
                    await watched.wait(atMost: .milliseconds(ms)) { _ in true }
                    #expect(ContinuousClock.now - start >= .milliseconds(ms))
                }
            }
        }
        watched.change { $0 = 1 }
        await long
    }

    @Test func aWaitWithoutLimitEndsWithItsConditionOrCancellation() async throws {
        let watched = Watched(0)
        let never = Task { try await watched.until { $0 < 0 } }
        let third = Task {
            try await watched.until { $0 == 3 }
            return watched.withLock { $0 }
        }
        for _ in 0..<3 {
            try await Task.sleep(for: .milliseconds(2))
            watched.change { $0 += 1 }
        }
        #expect(try await third.value == 3)
        never.cancel()
        await #expect(throws: CancellationError.self) { try await never.value }
    }
}
