import CairnKit

/// What workers measured side by side.
struct Measured: Sendable {
    /// How many things were done.
    var done = 0
    var latencies = Latencies()
    /// From the first worker's start to the last one's end.
    var seconds = 0.0

    var perSecond: Double { seconds > 0 ? Double(done) / seconds : 0 }
}

extension Measured {
    /// The total of workers that began at `start` and have just ended.
    init(sum parts: [Measured], since start: ContinuousClock.Instant) {
        self.init(seconds: (ContinuousClock.now - start).totalSeconds)
        for part in parts {
            done += part.done
            latencies.add(part.latencies)
        }
    }
}

/// What one connection measured.
final class Results: Sendable {
    private let state = Mutex(Measured())

    var measured: Measured { state.withLock { $0 } }

    func add(_ latency: Duration, items: Int = 1) {
        state.withLock { measured in
            measured.done += items
            measured.latencies.add(latency)
        }
    }
}

/// Workers that do something again and again until the time is over.
enum Workers {
    /// - Parameter step: the worker's number and how often it worked before; gives how many things
    ///   it did, `nil` where nothing is left to do.
    static func run(
        _ count: Int, seconds: Int, _ step: @escaping @Sendable (Int, Int) async throws -> Int?
    ) async throws -> Measured {
        let clock = ContinuousClock()
        let start = clock.now
        let deadline = start + .seconds(seconds)
        return try await withThrowingTaskGroup(of: Measured.self) { group in
            for worker in 0..<count {
                group.addTask {
                    var measured = Measured()
                    var round = 0
                    while true {
                        let begun = clock.now
                        guard begun < deadline, let done = try await step(worker, round) else {
                            return measured
                        }
                        measured.latencies.add(clock.now - begun)
                        measured.done += done
                        round += 1
                    }
                }
            }
            return Measured(sum: try await group.reduce(into: []) { $0.append($1) }, since: start)
        }
    }

    /// Makes `count` things on all cores, `chunk` of them in each task.
    static func prepare<Item: Sendable>(
        _ count: Int, chunk: Int, _ make: @escaping @Sendable () throws -> Item
    ) async throws -> [Item] {
        try await withThrowingTaskGroup(of: [Item].self) { group in
            for start in stride(from: 0, to: count, by: chunk) {
                group.addTask { try (0..<min(chunk, count - start)).map { _ in try make() } }
            }
            return try await group.reduce(into: []) { $0 += $1 }
        }
    }
}

/// Random enough for what is measured: to ask the system for each number takes longer than to seal
/// a record. SplitMix64 (Steele, Lea, Flood, OOPSLA 2014).
struct QuickRandom: RandomNumberGenerator {
    private var state = UInt64.random(in: 0 ... .max)

    mutating func next() -> UInt64 {
        state &+= 0x9e37_79b9_7f4a_7c15
        var value = state
        value = (value ^ (value >> 30)) &* 0xbf58_476d_1ce4_e5b9
        value = (value ^ (value >> 27)) &* 0x94d0_49bb_1331_11eb
        return value ^ (value >> 31)
    }
}
