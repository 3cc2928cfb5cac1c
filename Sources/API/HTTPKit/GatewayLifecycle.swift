import Synchronization

/// Whether the gateway takes work.
package final class GatewayLifecycle: Sendable {
    package enum Phase: Sendable { case starting, ready, stopping }

    private let state = Mutex(Phase.starting)
    package let transfers = Transfers()

    package var phase: Phase { state.withLock { $0 } }

    /// What has begun to stop does not become ready again.
    package func move(to phase: Phase) {
        state.withLock { if $0 != .stopping { $0 = phase } }
    }

    package init() {
    }

}
