import Contracts
package import Etcd
package import EtcdOrdering
package import LedgerCore
package import LedgerRuntime
import NodeSupport
package import Ordering
import Synchronization

/// This node's part in a network that etcd orders, from the block at which that begins: ordering,
/// the peers' addresses, catching up and the exchange of cosignatures.
package final class Consortium: Sendable {
    package let peers: PeerNetwork
    private let engine: LedgerEngine
    private let finality: Finality
    private let settings: EtcdSettings
    private let clock: @Sendable () -> UInt64
    let catchUp: PeerCatchUp
    private let successor: SuccessorOrdering
    private let exchange: CosignatureExchange
    private let shared = Mutex(Shared())
    private let proxied: ProxiedOrdering

    private struct Shared {
        var ordering: EtcdOrdering?
        var client: EtcdClient?
        /// Why the first connection has not been made.
        var problem = Consortium.connecting
        var isListening = true
    }

    /// The problem in the status until the first attempt to connect has ended.
    package static let connecting = "not connected to etcd yet"
    private static let pause = Duration.milliseconds(100)
    private var addressPause: Duration {
        .seconds(peers.isLinkSlow || peers.parent != nil ? 15 : 1)
    }
    /// For a request to etcd over a slow link, with its handshake.
    private static let slowPatienceMs = 10_000

    /// - Parameters:
    ///   - queue: hands batches to the engine.
    ///   - parent: `nil` on `main`.
    ///   - clock: milliseconds since 1970.
    package init(
        _ configuration: NodeConfiguration, engine: LedgerEngine, reader: LedgerReader,
        finality: Finality, queue: FollowedOrdering, parent: ChannelParent?,
        clock: @escaping @Sendable () -> UInt64
    ) {
        self.engine = engine
        self.finality = finality
        self.clock = clock
        settings = configuration.etcd
        peers = PeerNetwork(engine, configuration.directory, parent)
        let forks = ForkWatch(engine)
        catchUp = PeerCatchUp(
            engine: engine, reader: reader, queue: queue, peers: peers, forks: forks)
        exchange = CosignatureExchange(
            engine: engine, finality: finality, peers: peers, forks: forks)
        proxied = ProxiedOrdering(catchUp)
        successor = SuccessorOrdering(catchUp, clock: clock)
    }

    /// Whether etcd orders the next block.
    package var isOrdering: Bool { finality.isSignedByAll }

    /// How ordering goes; `nil` while one node orders.
    package var status: ConsortiumStatus? {
        guard isOrdering else { return nil }
        let (ordering, problem) = shared.withLock { ($0.ordering, $0.problem) }
        var status = ordering?.status ?? ConsortiumStatus()
        if peers.isLinkSlow {
            let own = proxied.status
            status.isConnected = own.isConnected && ordering != nil
            status.problem = own.problem
            status.height = own.height
            status.endpoint = own.endpoint
            if own.isConnected { status.isRecovering = false }
        }
        if !status.isConnected, status.problem == nil { status.problem = problem }
        return status
    }

    /// Whether other nodes can call this one. Two that cannot be called exchange nothing.
    package var isListening: Bool { shared.withLock { $0.isListening } }

    /// Whether a node on a slow link can reach etcd through this one.
    package var canProxy: Bool { isOrdering && !peers.isLinkSlow && catchUp.queue.isConnected }

    /// Members whose ledger differs from this node's.
    package var forkedMembers: [Identifier] { catchUp.forks.members }

    /// The client in use and the prefix of this channel's keys; `nil` while there is none. Keys
    /// under `log/`, `recovery/` and `nodes/` are taken.
    package var etcd: (client: EtcdClient, prefix: String)? {
        shared.withLock { $0.client }.map { ($0, prefix) }
    }

    private var prefix: String { "/cairn/\(engine.network)/\(engine.channel)/" }

    /// Where the ordering node listens, as far as is known now.
    package var ordererURL: String? {
        let known = engine.leader.flatMap(peers.address)?.url ?? ""
        return known.isEmpty ? engine.replacement?.url ?? peers.contact?.url : known
    }

    /// Orders on this node, which has replaced the orderer, until it is cancelled.
    package func orderAsSuccessor() async throws { try await successor.run() }

    /// Hands a submission to etcd, or to this node as the orderer's successor.
    package func forward(_ bytes: [UInt8]) async -> FollowedOrdering.Forwarded {
        guard isOrdering else { return successor.forward(bytes) }
        if peers.isLinkSlow { return await proxied.forward(bytes) }
        return await shared.withLock { $0.ordering }?.forward(bytes) ?? .uncertain
    }

    /// Answers a peer that offers a checkpoint.
    ///
    /// - Parameter isSlow: whether its link is slow, so that it would rather call than be called.
    package func cosign(
        _ offered: Checkpoint, from node: Identifier, isSlow: Bool = false
    ) async throws -> WireCheckpointAnswer {
        guard isOrdering else {
            throw NodeError(.unavailable, "this node's ledger is not ordered by etcd yet")
        }
        exchange.noteCall(of: node, isSlow: isSlow)
        return try await exchange.answer(offered, from: node)
    }

    /// Sets the transport to other nodes.
    package func connect(_ dialer: PeerDialer?) { peers.dialer = dialer }

    /// Works until it is cancelled, the engine halts, or this node is out of service.
    ///
    /// - Parameter follow: orders or follows, while a node orders.
    package func run(following follow: @escaping @Sendable () async -> Void) async {
        do {
            try await waitForEtcd(following: follow)
            try await race({ try await self.order() }, { try await self.exchange.run() })
        } catch {
            shared.withLock {
                $0.problem = (error as? NodeError)?.message ?? "the node is stopping"
            }
        }
        catchUp.queue.disconnected()
    }

    private func waitForEtcd(following follow: @escaping @Sendable () async -> Void) async throws {
        let moved: @Sendable () async throws -> Void = { [self] in
            try await engine.reconfigurations.until {
                isOrdering && engine.ordering.decidesElsewhere
            }
        }
        while !isOrdering {
            try await race(follow, moved)
            guard !isOrdering else { break }
            // The other node is not the founder's, and has blocks that etcd ordered.
            try await catchUp.run()
            try await Task.sleep(for: Consortium.pause)
        }
        try await moved()
    }

    /// The operator's endpoints, or else the ledger's.
    private func endpoints() throws -> [String] {
        if let parent = peers.parent { return try parent.consortium.endpoints() }
        return settings.endpoints.isEmpty
            ? try Consensus.etcd(engine.state.overlay)?.endpoints ?? [] : settings.endpoints
    }

    /// Orders on etcd, with a new client whenever the members vote for other endpoints.
    private func order() async throws {
        let secret = try await peers.parent?.secret(peers)
        while true {
            var chosen = settings
            chosen.endpoints = try endpoints()
            let client: EtcdClient
            do {
                client =
                    try peers.isLinkSlow
                    ? EtcdClient(chosen, patienceMs: Self.slowPatienceMs) : EtcdClient(chosen)
            } catch {
                throw NodeError(.unavailable, error.description)
            }
            let ordering = EtcdOrdering(
                client: client, prefix: prefix, secret: secret, queue: catchUp.queue,
                ledger: AppliedLedger(source: catchUp, finality: finality), clock: clock)
            shared.withLock {
                $0.ordering = ordering
                $0.client = client
            }
            var failure: (any Error)?
            do { try await order(ordering, client) } catch { failure = error }
            shared.withLock {
                $0.ordering = nil
                $0.client = nil
            }
            await client.shutdown()
            if let failure { throw failure }
            try Task.checkCancellation()
        }
    }

    private func order(_ ordering: EtcdOrdering, _ client: EtcdClient) async throws {
        try await race(
            {
                // The first comparison with the peers needs their addresses.
                if self.peers.nodes().isEmpty { try? await self.exchangeAddresses(client) }
                guard self.peers.isLinkSlow, let dialer = self.peers.dialer else {
                    return await ordering.run()
                }
                try await self.proxied.run(ordering, dialer)
            },
            {
                while true {
                    try? await self.exchangeAddresses(client)
                    try await Task.sleep(for: self.addressPause)
                }
            },
            {
                try await self.engine.reconfigurations.until {
                    try self.requireInService()
                    return try self.endpoints() != client.endpoints
                }
            })
    }

    /// A node that has yet to reach its own admission is not out of service.
    private func requireInService() throws {
        if let halted = engine.halted { throw halted }
        guard try engine.state.node(engine.node) == nil || peers.isInService(engine.node) else {
            throw NodeError(.unavailable, "this node was retired, or its member removed")
        }
    }

    /// Reads the other nodes' addresses, and publishes this one's.
    private func exchangeAddresses(_ client: EtcdClient) async throws {
        guard peers.parent == nil else { return }
        let folder = prefix + "nodes/"
        let published = try await client.range(EtcdRange(folder: folder)).entries.compactMap {
            entry in
            Identifier(hex: String(entry.key.dropFirst(folder.count))).map { ($0, entry.text) }
        }
        peers.learn(published)
        let url = await peers.ownURL()
        shared.withLock { $0.isListening = url != nil }
        guard let url, !published.contains(where: { $0 == (engine.node, url) })
        else { return }
        try await client.transact(then: [.put("\(folder)\(engine.node)", Array(url.utf8))])
        peers.learn([(engine.node, url)])
    }
}
