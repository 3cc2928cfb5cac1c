import CairnKit

/// Sends requests to other nodes: to a node's address if it answers there, or else by relay.
final class PeerClients: Sendable {
    private let peers: PeerNetwork
    private let connections: PeerConnections
    private let tunnels: Tunnels
    private let relays: RelayLinks
    private let listening: PeerListening
    /// By channel.
    private let links = Mutex<[String: LedgerLink]>([:])
    /// On a slow link, the ordering service in which this node's writes are queued.
    private let writes: (any OrderingService)?

    /// A firewall drops packets silently, and the relay must get the rest of a caller's patience.
    private var probeTime: Duration { .milliseconds(peers.isLinkSlow ? 4_000 : 1_500) }
    /// The pause before a partner that has not answered is tried again.
    private static let partnerPause = Duration.seconds(1)
    /// How long an upload of shared copies waits for writes at most, so that steady writing does
    /// not stop sharing.
    private static let yieldTime = Duration.seconds(60)
    /// Longer than the gap between two submissions of a backlog.
    private static let quietTime = Duration.seconds(1)

    init(_ node: CairnNode, listening: PeerListening) throws {
        peers = node.consortium.peers
        connections = try PeerConnections(node, hosts: listening.hosts)
        tunnels = Tunnels(node, connections, listening)
        relays = RelayLinks(node, connections, tunnels)
        self.listening = listening
        writes = node.consortium.peers.isLinkSlow ? node.engine.ordering : nil
    }

    /// Keeps the routes open until it is cancelled.
    ///
    /// - Parameter partners: addresses that override what the nodes there announce.
    func run(partners: [HTTPURL]) async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.tunnels.run() }
            group.addTask { await self.relays.run() }
            for url in partners { group.addTask { try? await self.identify(partner: url) } }
        }
    }

    private func identify(partner url: HTTPURL) async throws {
        while true {
            if let node = try await connections.identify(url) {
                return peers.override(node, url: "\(url)")
            }
            try await Task.sleep(for: Self.partnerPause)
        }
    }

    private func link(_ address: PeerAddress) -> LedgerLink {
        links.withLock { links in
            let channel = address.channel
            let link = links[channel] ?? LedgerLink(isSlow: writes != nil, channel: channel)
            links[channel] = link
            return link
        }
    }

    var dialer: PeerDialer {
        PeerDialer(
            ownURL: { await self.listening.address() },
            post: { address, path, body, answerBytesMax in
                if ["/peer/v1/copies", "/peer/v1/copy-parts"].contains(path) {
                    try await self.yieldToWrites(body.count)
                }
                let route = try await self.route(to: address)
                let client = try await self.connections.client(route.address, for: route.use)
                let path = PeerAddress.path(path, on: address.channel)
                do throws(PeerError) {
                    return try await client.post(path, body, answerBytesMax: answerBytesMax)
                } catch {
                    throw self.failure(error, on: route)
                }
            },
            stream: { address, height, isProxied, take in
                let route = try await self.route(to: address)
                do {
                    try await self.connections.streaming(from: route.address) {
                        try await self.link(address).follow(
                            $0, from: height, isProxied: isProxied, take)
                    }
                } catch let error as PeerError {
                    throw self.failure(error, on: route)
                }
            },
            submit: { address, bytes in
                guard let route = try? await self.route(to: address),
                    let client = try? await self.connections.client(route.address, for: route.use)
                else { return .unreachable }
                return await self.link(address).submit(bytes, to: client)
            })
    }

    /// Holds a large upload back while this node catches up or submits a backlog.
    private func yieldToWrites(_ bytes: Int) async throws {
        guard let writes, bytes > LedgerLink.smallBytes else { return }
        let start = ContinuousClock.now
        var busy = start
        while ContinuousClock.now < min(busy + Self.quietTime, start + Self.yieldTime) {
            if !writes.isConnected || writes.status.queuedBytes > LedgerLink.smallBytes {
                busy = .now
            }
            try await Task.sleep(for: Self.quietTime / 10)
        }
    }

    private typealias Route = (address: PeerAddress, use: PeerConnections.Use)

    private func route(to address: PeerAddress) async throws -> Route {
        guard let node = address.node, peers.routes.relay(to: node) != nil,
            try await !answers(node, at: address.url)
        else { return (address, .requests) }
        var entrance = address
        entrance.url = try await tunnels.entrance(to: node)
        return (entrance, .relayedRequests)
    }

    private func answers(_ node: Identifier, at url: String) async throws -> Bool {
        guard !url.isEmpty else { return false }
        if let known = peers.routes.answers(node, at: url) { return known }
        let head = try? await withTimeout(probeTime) { [connections] in
            try await connections.client(PeerAddress(url: url, node: node), for: .requests)
                .post("/peer/v1/head", [])
        }
        try Task.checkCancellation()
        peers.routes.note(node, at: url, didAnswer: head != nil)
        return head != nil
    }

    /// The error for the caller. If the node did not answer, its route is chosen anew next time.
    private func failure(_ error: PeerError, on route: Route) -> any Error {
        if case .refused(_, let answer) = error {
            guard let code = PeerRefusal.Code(rawValue: answer.code) else {
                return PeerWiring.words(error)
            }
            return PeerRefusal(code, answer.message, hint: answer.hint)
        }
        if let node = route.address.node { peers.routes.forget(node) }
        guard route.use == .relayedRequests else { return PeerWiring.words(error) }
        return NodeError(.unavailable, "the node does not answer through its relay")
    }

    /// Closes all connections.
    func shutdown() async { await connections.shutdown() }
}
