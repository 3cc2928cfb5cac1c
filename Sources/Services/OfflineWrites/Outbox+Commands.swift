import NodeSupport
import Ordering

/// For commands of other contracts, which cannot wait in the outbox.
extension Outbox {
    /// Long enough for the few writes of a short outage.
    private static let sendingMax = Duration.seconds(2)

    /// Whether the node may take anything while offline, for however long that lasts.
    package var mayDefer: Bool { state.withLock { $0.isEnabled && $0.obstacle == nil } }

    /// For a command that names records: throws `NodeError.unavailable` while the node is offline
    /// or writes still wait.
    package func requireSent() async throws {
        try requireOnline()
        guard status.waiting > 0 else { return }
        await state.wait(atMost: Self.sendingMax) { $0.queue.waitingCount > 0 }
        guard status.waiting > 0 else { return }
        throw NodeError(
            .unavailable, "this needs the network: the site is still sending its offline writes",
            hint: "nothing was stored; try again once no writes wait")
    }
}
