import Synchronization
import Threads

/// Keeps a scrub to its pace, and out of the way of callers: while they wait for a disk or a
/// provider it works a tenth of the time.
final class ScrubBrake: Sendable {
    private let now: @Sendable () -> ContinuousClock.Instant
    private let free: Mutex<ContinuousClock.Instant>

    /// Rests for each second of work while callers are served.
    private static let restsForWork = 9.0
    /// What is owed at most after one pack: a slow provider does not stop it for hours.
    private static let restMax = Duration.seconds(60)
    private static let napMilliseconds = 500

    init(now: @escaping @Sendable () -> ContinuousClock.Instant = { .now }) {
        self.now = now
        free = Mutex(now())
    }

    /// How long it has to rest yet.
    var rest: Duration { free.withLock { $0 } - now() }

    /// Waits until it may go on.
    func wait() async {
        while !Task.isCancelled {
            let rest = rest
            guard rest > .zero else { return }
            let milliseconds = Int(rest / .milliseconds(1)) + 1
            await StorageThreads.pause(
                milliseconds: min(ScrubBrake.napMilliseconds, milliseconds))
        }
    }

    /// Takes note of work that was done.
    func add(bytes: Int, bytesPerSecond: Int, took: Duration, isServing: Bool) {
        let byPace = Duration.seconds(Double(bytes) / Double(max(1, bytesPerSecond)))
        let rest = isServing ? max(byPace, took * ScrubBrake.restsForWork) : byPace
        let start = now() - took
        free.withLock { $0 = max($0, start) + min(rest, ScrubBrake.restMax) }
    }
}

extension Vault {
    /// Whether somebody waits for a write, or for a pack from its fragments.
    var isServing: Bool { fetching.isTaken || incoming.withLock { !$0.isEmpty } }
}
