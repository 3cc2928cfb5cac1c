import Contracts
package import LedgerCore
import LedgerRuntime
import NodeSupport
package import Ordering
import Synchronization

/// Where another node listens, and by what it is recognised there.
package struct PeerAddress: Sendable, Hashable {
    /// Empty for a node that only a relay reaches.
    package var url: String
    /// The node that must answer; `nil` for any node on the ledger.
    package var node: Identifier?
    /// The id of a transport key that is accepted although the ledger here does not know it yet:
    /// that of the node whose invitation this member took.
    package var key: Digest?
    /// The ledger that requests are about.
    package var channel = NodeIdentity.channel

    package init(
        url: String, node: Identifier? = nil, key: Digest? = nil,
        channel: String = NodeIdentity.channel
    ) {
        self.url = url
        self.node = node
        self.key = key
        self.channel = channel
    }

    /// Converts the path of a peer route on `main` to the same route's path on a channel.
    package static func path(_ path: String, on channel: String) -> String {
        guard channel != NodeIdentity.channel else { return path }
        return "/peer/v1/channels/\(channel)" + path.dropFirst("/peer/v1".count)
    }
}

/// Requests to other nodes over mutual TLS; injected, since this target has no networking.
package struct PeerDialer: Sendable {
    package typealias Post =
        @Sendable (PeerAddress, _ path: String, _ body: [UInt8], _ answerBytesMax: Int)
        async throws -> [UInt8]
    /// Streams blocks as `PeerTransport.follow` does; if `isProxied`, only while the peer is
    /// connected to etcd.
    package typealias Stream =
        @Sendable (
            PeerAddress, _ from: UInt64, _ isProxied: Bool,
            _ take: @Sendable ([UInt8]) async throws -> Void
        ) async throws -> Void
    /// Hands a submission to a peer, for etcd.
    package typealias Submit = @Sendable (PeerAddress, [UInt8]) async -> FollowedOrdering.Forwarded

    /// Where others reach this node; `nil` if it does not listen.
    let ownURL: @Sendable () async -> String?
    let post: Post
    let stream: Stream
    let submit: Submit

    package init(
        ownURL: @escaping @Sendable () async -> String?, post: @escaping Post,
        stream: @escaping Stream, submit: @escaping Submit
    ) {
        self.ownURL = ownURL
        self.post = post
        self.stream = stream
        self.submit = submit
    }
}

/// How this node reaches the others: at their addresses, or through a relay.
///
/// An address is only a hint: whoever answers there must hold the node's key on the ledger.
package final class PeerNetwork: Sendable {
    let engine: LedgerEngine
    let addresses: AddressBook
    package let routes: PeerRoutes
    private let directory: DataDirectory
    /// The addresses that the operator has given with `--partner`.
    private let overrides = Mutex<[Identifier: String]>([:])
    /// The founder's new address, if it has moved since this node started.
    private let movedContact = Mutex<String?>(nil)
    private let dialers = Mutex<PeerDialer?>(nil)
    private let isSlow = Atomic(false)
    /// Of a private channel, which has the addresses and connections of `main`.
    let parent: ChannelParent?

    init(_ engine: LedgerEngine, _ directory: DataDirectory, _ parent: ChannelParent?) {
        self.engine = engine
        self.directory = directory
        self.parent = parent
        addresses = AddressBook(directory)
        routes =
            parent?.peers.routes ?? PeerRoutes(own: engine.node) { engine.reconfigurations.step() }
    }

    /// Whether the operator has declared this node's link slow. Set it before the node runs.
    package var isLinkSlow: Bool {
        get { parent?.peers.isLinkSlow ?? isSlow.load(ordering: .relaxed) }
        set { isSlow.store(newValue, ordering: .relaxed) }
    }

    var dialer: PeerDialer? {
        get { parent?.peers.dialer ?? dialers.withLock { $0 } }
        set { dialers.withLock { $0 = newValue } }
    }

    /// Other nodes in service that have an address.
    package func nodes() -> [Identifier] {
        if let parent { return parent.peers.nodes().filter(isInService) }
        guard dialer != nil else { return [] }
        var known = Set(addresses.nodes + overrides.withLock { Array($0.keys) })
        if let leader = leader?.node { known.insert(leader) }
        return known.filter { $0 != engine.node && isInService($0) }.sorted()
    }

    /// Those, and after them the ones that a relay reaches at the moment.
    package func reachableNodes() -> [Identifier] {
        let direct = nodes()
        return direct
            + Set(routes.relayedNodes).subtracting(direct + [engine.node]).filter(isInService)
            .sorted()
    }

    /// The few nodes that all others are in touch with, for news that is passed on. Asking only
    /// them keeps a node's idle work the same in a large network.
    package func hubs() -> [Identifier] {
        let relays = routes.relays
        return relays.isEmpty ? nodes() : relays.sorted()
    }

    /// How a node is called; `nil` if it has no address and no relay reaches it.
    package func address(of node: Identifier) -> PeerAddress? {
        if let parent {
            return parent.peers.address(of: node).map {
                PeerAddress(url: $0.url, node: node, channel: engine.channel)
            }
        }
        // What an operator has given comes first: it may lead through a proxy.
        let url =
            overrides.withLock { $0[node] }
            ?? (node == engine.leader ? leader?.url : nil)
            ?? addresses.entry(of: node)?.url ?? routes.relay(to: node).map { _ in "" }
        return url.map { PeerAddress(url: $0, node: node) }
    }

    /// Whether the next request to a node may pass a relay.
    package func mayRelay(to node: Identifier) -> Bool {
        routes.relay(to: node) != nil
            && routes.answers(node, at: address(of: node)?.url ?? "") != true
    }

    /// Calls a node at this address from now on, whatever it announces.
    package func override(_ node: Identifier, url: String) {
        overrides.withLock { $0[node] = url }
        engine.reconfigurations.step()
    }

    /// Where others reach this node; `nil` if it does not listen.
    package func ownURL() async -> String? { await dialer?.ownURL() }

    /// Posts to a route of another node, and gives the answer.
    ///
    /// - Throws: `PeerRefusal` if that node refuses; `NodeError` if it is not reached.
    package func post(
        _ node: Identifier, _ path: String, _ body: [UInt8], answerBytesMax: Int
    ) async throws -> [UInt8] {
        guard let dialer, let address = address(of: node) else {
            throw NodeError(
                .unavailable, "the node has no address, and is not connected to a relay",
                hint: "its operator must start it, or restore its internet connection")
        }
        return try await dialer.post(address, path, body, answerBytesMax)
    }

    /// The node through which this member joined, or the one named by `--leader` since.
    var contact: PeerAddress? {
        guard parent == nil else { return nil }
        return engine.keys.identity.membership.map { membership in
            PeerAddress(
                url: movedContact.withLock { $0 } ?? membership.url, key: membership.leaderKey)
        }
    }

    /// The ordering node, whose address is known even before it has announced one.
    private var leader: PeerAddress? {
        let hasLeader = FailureLog.attempt("reading the ordering service's settings") {
            try Consensus.etcd(engine.state.overlay) == nil
        }
        guard parent == nil, hasLeader == true else { return nil }
        // Whoever joins after a replacement has the inviter as its contact, and not the founder.
        if let replacement = engine.replacement, let node = Identifier(replacement.node) {
            return PeerAddress(url: addresses.entry(of: node)?.url ?? replacement.url, node: node)
        }
        return contact.map { PeerAddress(url: $0.url, node: engine.keys.identity.leader) }
    }

    /// Whether the ledger lists a node, not retired, of a member that takes part.
    package func isInService(_ node: Identifier) -> Bool {
        let state = (parent?.peers ?? self).engine.state
        do {
            guard let found = try state.node(node), !found.retired,
                let member = Identifier(found.description_p.member)
            else { return false }
            return try state.member(member)?.isStruck == false && parent?.isMember(member) != false
        } catch { FailureLog.note("looking up a node", error) }
        return false
    }

    /// Takes the addresses that nodes have published.
    func learn(_ published: [(node: Identifier, url: String)], atMs timeMs: UInt64 = 0) {
        let news = published.filter { node, url in
            addresses.entry(of: node)?.url != url && AddressBook.accepts(url) && isInService(node)
        }
        guard !news.isEmpty else { return }
        for (node, url) in news where node == leader?.node && addresses.entry(of: node) != nil {
            moveContact(to: url)
        }
        addresses.add(news, atMs: timeMs)
        engine.reconfigurations.step()
    }

    /// Does what `--leader` does, once the founder announces another address than before.
    private func moveContact(to url: String) {
        movedContact.withLock { $0 = url }
        FailureLog.attempt("saving the founder's address") {
            var membership = try Membership.read(directory)
            membership.url = url
            try membership.write(directory)
        }
    }
}
