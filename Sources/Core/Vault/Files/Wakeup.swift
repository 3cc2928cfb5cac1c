import Ordering

/// Lets one background worker sleep until there is work. A signal is kept until it waits.
struct Wakeup: Sendable {
    private let isSignalled = Watched(false)

    func signal() { isSignalled.change { $0 = true } }

    /// Returns after a signal, after `Limits.idleSeconds`, or on cancellation.
    func wait() async {
        await isSignalled.wait(atMost: .seconds(Limits.idleSeconds)) { $0 == false }
        isSignalled.withLock { $0 = false }
    }
}
