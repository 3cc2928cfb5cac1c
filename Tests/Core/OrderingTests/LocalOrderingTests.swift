import Ordering
import Synchronization
import Testing

/// A clock that stands still until it is moved.
private final class TestClock: Sendable {
    private let state = Mutex<(now: UInt64, reads: Int)>((1_000, 0))

    var now: UInt64 {
        state.withLock { state in
            state.reads += 1
            return state.now
        }
    }

    func advance(_ ms: UInt64) { state.withLock { $0 = ($0.now + ms, 0) } }

    /// Returns once it was read so often since it was moved.
    func waitForReads(_ count: Int) async {
        while state.withLock({ $0.reads }) < count { await Task.yield() }
    }
}

private func make(
    _ clock: TestClock = TestClock(), limits: OrderingLimits = OrderingLimits(),
    check: @escaping @Sendable ([UInt8]) -> OrderingVerdict = { _ in .accept }
) -> LocalOrdering {
    LocalOrdering(
        startHeight: 1, lastSealedMs: 1_000, limits: limits, clock: { clock.now },
        check: check)
}

@Suite(.timeLimit(.minutes(5))) struct LocalOrderingTests {
    @Test func aWaitingConsumerGetsWhatComes() async throws {
        let ordering = make()
        async let batch = ordering.next()
        try ordering.submit([7])
        #expect(await batch?.entries == [[7]])
    }

    @Test func whatComesWhileTheConsumerWorksIsOneBatch() async throws {
        let ordering = make()
        for number in 0..<100 as Range<UInt8> { try ordering.submit([number]) }
        let batch = await ordering.next()
        #expect(batch?.entries == (0..<100).map { [$0] })
        #expect(batch?.height == 1)
        #expect(ordering.status.nextHeight == 2)
    }

    @Test func theCheckRefusesBeforeTheQueue() throws {
        let ordering = make { $0.isEmpty ? .refuse(reason: "empty") : .accept }
        #expect(throws: OrderingError.refused(reason: "empty")) { try ordering.submit([]) }
        #expect(ordering.status.queuedEntries == 0)
    }

    @Test func aFullQueueShedsLoadWithoutChecking() throws {
        var limits = OrderingLimits()
        limits.queueEntriesMax = 2
        let seen = Shared()
        let ordering = make(limits: limits) { _ in
            seen.count()
            return .accept
        }
        try ordering.submit([1])
        try ordering.submit([2])
        #expect(throws: OrderingError.full(retryAfterMs: 500)) { try ordering.submit([3]) }
        #expect(seen.value == 2)
    }

    @Test func closingEndsAWaitingConsumer() async {
        let ordering = make()
        async let batch = ordering.next()
        ordering.close()
        #expect(await batch == nil)
        #expect(await ordering.next() == nil)
        #expect(throws: OrderingError.closed) { try ordering.submit([1]) }
    }

    @Test func cancellingEndsAWaitingConsumer() async {
        let ordering = make()
        let consumer = Task { await ordering.next() }
        await Task.yield()
        consumer.cancel()
        #expect(await consumer.value == nil)
    }

    @Test func anIdleSecondCutsOneEmptySeal() async throws {
        let clock = TestClock()
        let ordering = make(clock)
        for _ in 0..<65 { try ordering.submit([1]) }
        #expect(await ordering.next()?.seal == SealMark.none)
        clock.advance(999)
        async let seal = ordering.next()
        // Its wait has ended twice, and the clock still says that it is early.
        await clock.waitForReads(3)
        clock.advance(1)
        let expected = OrderedBatch(height: 2, timeMs: 2_000, seal: .now, entries: [])
        #expect(await seal == expected)
        // An entry ends the wait for it.
        clock.advance(1)
        for _ in 0..<65 { try ordering.submit([2]) }
        #expect(await ordering.next()?.seal == SealMark.none)
        async let next = ordering.next()
        await clock.waitForReads(2)
        try ordering.submit([3])
        #expect(await next?.entries == [[3]])
    }

    @Test func everySubmitterKeepsItsOrderAndNothingIsLost() async throws {
        var limits = OrderingLimits()
        limits.queueEntriesMax = 200
        limits.batchEntriesMax = 37
        let ordering = make(limits: limits)
        let seen = await withTaskGroup(of: [[UInt8]].self) { group in
            group.addTask {
                var seen = [[UInt8]]()
                var height: UInt64 = 1
                while let batch = await ordering.next() {
                    #expect(batch.height == height)
                    height += 1
                    seen += batch.entries
                }
                return seen
            }
            await withTaskGroup(of: Void.self) { submitters in
                for submitter in 0..<4 as Range<UInt8> {
                    submitters.addTask {
                        for number in 0..<2_000 {
                            let entry = [submitter, UInt8(number >> 8), UInt8(number & 255)]
                            // At the time limit the test is cancelled and nobody takes any more.
                            while (try? ordering.submit(entry)) == nil, !Task.isCancelled {
                                await Task.yield()
                            }
                        }
                    }
                }
            }
            ordering.close()
            return await group.next() ?? []
        }
        #expect(seen.count == 8_000)
        for submitter in 0..<4 as Range<UInt8> {
            let own = seen.filter { $0[0] == submitter }.map { Int($0[1]) << 8 | Int($0[2]) }
            #expect(own == Array(0..<2_000))
        }
    }
}

private final class Shared: Sendable {
    private let number = Mutex(0)
    var value: Int { number.withLock { $0 } }
    func count() { number.withLock { $0 += 1 } }
}
