import CairnKit
import FoundationEssentials

/// Keeps this node connected to relays, through which it announces its address, learns those of the
/// others, and can be called without one.
///
/// Every node uses the oldest two nodes that have an address and answer, so any two nodes have a
/// relay in common, also while one relay is down.
final class RelayLinks: Sendable {
    private let engine: LedgerEngine
    private let peers: PeerNetwork
    private let connections: PeerConnections
    private let tunnels: Tunnels
    private let startMs: UInt64
    private let state = Watched(State())

    private struct State {
        /// The other nodes with an address, the oldest first.
        var candidates: [(node: Identifier, url: String)] = []
        /// Those whose last connection failed.
        var failing = Set<Identifier>()

        /// A candidate's address, while fewer than two older ones work.
        func wanted(_ node: Identifier) -> String? {
            guard let place = candidates.firstIndex(where: { $0.node == node }),
                candidates[..<place].count(where: { !failing.contains($0.node) }) < 2
            else { return nil }
            return candidates[place].url
        }
    }

    /// The pause after a failure doubles within these bounds.
    private static let pauses = Duration.milliseconds(100)...Duration.seconds(3)
    /// A node that refuses logs that each time, and seldom changes its mind.
    private static let refusedPause = Duration.seconds(15)

    init(_ node: CairnNode, _ connections: PeerConnections, _ tunnels: Tunnels) {
        engine = node.engine
        startMs = node.records.clock()
        peers = node.consortium.peers
        self.connections = connections
        self.tunnels = tunnels
    }

    /// Works until it is cancelled.
    func run() async {
        await withDiscardingTaskGroup { group in
            var known = Set<Identifier>()
            while !Task.isCancelled {
                let seen = engine.reconfigurations.height
                let found = FailureLog.attempt("listing relays", candidates) ?? []
                state.change { $0.candidates = found }
                for (node, _) in found where known.insert(node).inserted {
                    group.addTask { try? await self.stayConnected(to: node) }
                }
                guard (try? await engine.reconfigurations.wait(above: seen)) != nil else { break }
            }
            group.cancelAll()
        }
    }

    private func candidates() throws -> [(node: Identifier, url: String)] {
        // A node that is out of service would only be refused.
        guard peers.isInService(engine.node) else { return [] }
        return try peers.nodes().map { (since: try engine.state.node($0)?.since ?? 0, node: $0) }
            .sorted { $0 < $1 }
            .compactMap { _, node in peers.address(of: node).map { (node, $0.url) } }
    }

    private func stayConnected(to relay: Identifier) async throws {
        var pause = Self.pauses.lowerBound
        while true {
            try await state.until { $0.wanted(relay) != nil }
            guard let url = state.withLock({ $0.wanted(relay) }) else { continue }
            let start = ContinuousClock.now
            var isRefused = false
            do {
                try await race(
                    { try await self.takeNotices(from: relay, at: url) },
                    { try await self.state.until { $0.wanted(relay) != url } })
            } catch PeerError.refused(let status, _) {
                isRefused = status == HTTPResponse.Status.notFound.code
            } catch {
                try Task.checkCancellation()
            }
            peers.routes.note(nil, at: relay)
            guard state.withLock({ $0.wanted(relay) }) == url else { continue }
            state.change { _ = $0.failing.insert(relay) }
            let hasLasted = start + Self.pauses.upperBound < .now
            pause = hasLasted ? Self.pauses.lowerBound : min(pause * 2, Self.pauses.upperBound)
            await state.wait(atMost: isRefused ? Self.refusedPause : pause) {
                $0.wanted(relay) == url
            }
        }
    }

    private func takeNotices(from relay: Identifier, at url: String) async throws {
        let query = try await peers.announcement(atMs: startMs).map {
            "?address=" + Hex.encode([UInt8](try JSONEncoder().encode($0)))
        }
        var unread = [UInt8]()
        var nodes = [Identifier: AddressAnnouncement?]()
        var learnt: UInt64?
        try await connections.streaming(from: PeerAddress(url: url, node: relay)) { client in
            try await client.stream("/peer/v1/relay" + (query ?? "")) { piece in
                unread += piece
                while let end = unread.firstIndex(of: UInt8(ascii: "\n")) {
                    let notice = try RelayNotice(line: unread[..<end])
                    unread.removeSubrange(...end)
                    for tunnel in (notice.tunnels ?? []).compactMap({ Identifier(hex: $0) }) {
                        tunnels.accept(tunnel, at: relay)
                    }
                    guard let listed = notice.nodes else { continue }
                    nodes = listed.reduce(into: [:]) { nodes, entry in
                        if let node = Identifier(hex: entry.key) { nodes[node] = entry.value }
                    }
                    learnt = nil
                    peers.routes.note(Set(nodes.keys).subtracting([relay]), at: relay)
                    state.change { _ = $0.failing.remove(relay) }
                }
                guard unread.count <= RelayNotice.bytesMax else {
                    throw NodeError(.tooLarge, "a relay's notice is too long")
                }
                // Again when the members change, since an admission may come after the address.
                guard learnt != engine.reconfigurations.height else { return }
                learnt = engine.reconfigurations.height
                for case (let node, let address?) in nodes where node != engine.node {
                    try peers.learn(address, of: node, from: relay)
                }
            }
        }
    }
}
