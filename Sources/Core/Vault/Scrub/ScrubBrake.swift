import CivilTime
import Synchronization
import Threads

/// Throttles a scrub to its configured rate, and to a tenth of the time while clients wait for
/// storage.
final class ScrubBrake: Sendable {
    private let now: @Sendable () -> ContinuousClock.Instant
    private let free: Mutex<ContinuousClock.Instant>

    /// Seconds of pause per second of work while clients are being served.
    private static let restsForWork = 9.0
    /// The longest pause after one pack, so that a slow backend cannot stall a scrub for hours.
    private static let restMax = Duration.seconds(60)
    private static let napMilliseconds = 500

    init(now: @escaping @Sendable () -> ContinuousClock.Instant = { .now }) {
        self.now = now
        free = Mutex(now())
    }

    /// The remaining pause.
    var rest: Duration { free.withLock { $0 } - now() }

    /// Waits until it may go on.
    func wait() async {
        while !Task.isCancelled {
            let rest = rest
            guard rest > .zero else { return }
            let milliseconds = rest.wholeMilliseconds + 1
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
    /// Whether a write or a fetch from fragments is in progress.
    var isServing: Bool { fetching.isTaken || incoming.withLock { !$0.isEmpty } }
}
