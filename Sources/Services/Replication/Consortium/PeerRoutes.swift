package import LedgerCore
import Synchronization

/// Which relays reach which nodes at the moment, and which nodes answer at their own address.
package final class PeerRoutes: Sendable {
    private struct State {
        /// For each relay that this node is connected to, the nodes that are connected to it too.
        var relays: [Identifier: Set<Identifier>] = [:]
        var probes: [Identifier: Probe] = [:]
        var tests: [Identifier: RouteTest] = [:]
    }

    private struct Probe {
        let url: String
        let didAnswer: Bool
        let time = ContinuousClock.now
    }

    private let own: Identifier
    private let didChange: @Sendable () -> Void
    private let state = Mutex(State())

    /// How long a node is reached by relay before its address is tried again.
    private static let detourTime = Duration.seconds(60)

    init(own node: Identifier, didChange: @escaping @Sendable () -> Void) {
        own = node
        self.didChange = didChange
    }

    /// The other nodes that relay for this one.
    package var relays: [Identifier] { state.withLock { $0.relays.keys.filter { $0 != own } } }

    /// The outcomes of the last `PeerNetwork.testRoutes`.
    package var tests: [Identifier: RouteTest] {
        get { state.withLock { $0.tests } }
        set { state.withLock { $0.tests = newValue } }
    }

    var relayedNodes: [Identifier] { state.withLock { $0.relays.values.flatMap { $0 } } }

    /// Notes the nodes that a relay reaches; `nil` once this node has lost that relay.
    package func note(_ nodes: Set<Identifier>?, at relay: Identifier) {
        let isNew = state.withLock { state in
            defer { state.relays[relay] = nodes }
            return state.relays[relay] != nodes
        }
        if isNew { didChange() }
    }

    /// A relay that reaches a node, this node itself if it can.
    package func relay(to node: Identifier) -> Identifier? {
        let found = state.withLock { $0.relays.filter { $0.value.contains(node) }.keys }
        return found.contains(own) ? own : found.min()
    }

    /// Whether a node answers at an address; `nil` if that has to be tried.
    package func answers(_ node: Identifier, at url: String) -> Bool? {
        guard let probe = state.withLock({ $0.probes[node] }), probe.url == url,
            probe.didAnswer || .now < probe.time + Self.detourTime
        else { return nil }
        return probe.didAnswer
    }

    /// Notes the outcome of such a try.
    package func note(_ node: Identifier, at url: String, didAnswer: Bool) {
        state.withLock { $0.probes[node] = Probe(url: url, didAnswer: didAnswer) }
    }

    /// Has a node's address tried again before the next request.
    package func forget(_ node: Identifier) { state.withLock { $0.probes[node] = nil } }
}
