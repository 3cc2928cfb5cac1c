import CivilTime
import Synchronization

/// What workers measured side by side.
struct Measured: Sendable {
    /// How many things were done.
    var done = 0
    var latencies = Latencies()
    /// From the first worker's start to the last one's end.
    var seconds = 0.0

    var perSecond: Double { seconds > 0 ? Double(done) / seconds : 0 }
}

/// What one connection measured.
final class Results: Sendable {
    let measured = Mutex(Measured())

    /// All of them together.
    static func sum(_ results: [Results], seconds: Double) -> Measured {
        var total = Measured()
        for part in results {
            let measured = part.measured.withLock { $0 }
            total.done += measured.done
            total.latencies.add(measured.latencies)
        }
        total.seconds = seconds
        return total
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
            var total = Measured()
            for try await part in group {
                total.done += part.done
                total.latencies.add(part.latencies)
            }
            total.seconds = (clock.now - start).totalSeconds
            return total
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
