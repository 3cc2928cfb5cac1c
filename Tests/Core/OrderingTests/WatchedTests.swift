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
}
