import Contracts
package import LedgerCore
import LedgerRuntime
import NodeSupport
package import Ordering
import Synchronization

/// Where another node listens, and by what it is recognised there.
package struct PeerAddress: Sendable, Hashable {
    package let url: String
    /// The node that must answer; `nil` for any node on the ledger.
    package var node: Identifier?
    /// The id of a transport key that is accepted although the ledger here does not know it yet:
    /// that of the node whose invitation this member took.
    package var key: Digest?
    /// The ledger that requests are about.
    package var channel = NodeIdentity.channel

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

/// The other nodes whose addresses this one knows, kept in `DIR/peer/addresses`.
///
/// An address is only a hint: whoever answers there must hold the node's key on the ledger.
package final class PeerNetwork: Sendable {
    let engine: LedgerEngine
    private let folder: String
    private let urls: Mutex<[Identifier: String]>
    private let dialers = Mutex<PeerDialer?>(nil)
    private let isSlow = Atomic(false)
    /// Of a private channel, which has the addresses and connections of `main`.
    let parent: ChannelParent?

    /// A host name of 253 bytes with scheme, port and a path.
    private static let urlBytesMax = 512
    /// Some thousand nodes.
    private static let fileBytesMax = 4 << 20

    init(_ engine: LedgerEngine, _ directory: DataDirectory, _ parent: ChannelParent?) {
        self.engine = engine
        self.parent = parent
        folder = directory.peer
        let bytes = try? FileSystem.read(folder + "/addresses", limitBytes: Self.fileBytesMax)
        var known = [Identifier: String]()
        for line in String(decoding: bytes ?? [], as: UTF8.self).split(separator: "\n") {
            let parts = line.split(separator: " ").map(String.init)
            if parts.count == 2, let node = Identifier(hex: parts[0]) { known[node] = parts[1] }
        }
        urls = Mutex(known)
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

    /// Other nodes in service that can be called. While one node orders, that is the only one.
    package func nodes() -> [Identifier] {
        if let parent { return parent.peers.nodes().filter(isInService) }
        guard dialer != nil else { return [] }
        var known = Set(urls.withLock { $0.keys })
        if let leader = leader?.node { known.insert(leader) }
        return known.filter { $0 != engine.node && isInService($0) }.sorted()
    }

    /// Where a node listens; `nil` if that is not known.
    package func address(of node: Identifier) -> PeerAddress? {
        if let parent {
            return parent.peers.address(of: node).map {
                PeerAddress(url: $0.url, node: node, channel: engine.channel)
            }
        }
        return urls.withLock { $0[node] }.map { PeerAddress(url: $0, node: node) }
            ?? leader.flatMap { $0.node == node ? $0 : nil }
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
                .unavailable, "the address of node \(node) is not known",
                hint: "its operator can start it with --peer-listen HOST:PORT")
        }
        return try await dialer.post(address, path, body, answerBytesMax)
    }

    /// The node through which this member joined, or the one named by `--leader` since.
    var contact: PeerAddress? {
        guard parent == nil else { return nil }
        return engine.keys.identity.membership.map { PeerAddress(url: $0.url, key: $0.leaderKey) }
    }

    private var leader: PeerAddress? {
        guard let contact else { return nil }
        let hasLeader = FailureLog.attempt("reading the ordering service's settings") {
            try Consensus.etcd(engine.state.overlay) == nil
        }
        guard hasLeader == true else { return nil }
        return PeerAddress(url: contact.url, node: engine.keys.identity.leader)
    }

    /// Whether the ledger lists a node, not retired, of a member that takes part.
    func isInService(_ node: Identifier) -> Bool {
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
    func learn(_ published: [(node: Identifier, url: String)]) {
        let news = published.filter { node, url in
            urls.withLock { $0[node] != url } && url.hasPrefix("https://")
                && url.utf8.count <= Self.urlBytesMax
                && url.utf8.allSatisfy { (0x21...0x7e).contains($0) } && isInService(node)
        }
        guard !news.isEmpty else { return }
        let lines = urls.withLock { urls in
            for (node, url) in news { urls[node] = url }
            return urls.map { "\($0) \($1)\n" }.sorted()
        }
        engine.reconfigurations.step()
        // Without the file, a restart finds its peers once etcd answers.
        FailureLog.attempt("saving peers' addresses") {
            try FileSystem.writePrivate(Array(lines.joined().utf8), to: folder + "/addresses")
        }
    }
}
