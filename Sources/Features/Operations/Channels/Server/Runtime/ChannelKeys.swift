package import CairnKit
import ChannelsContract

/// The keys that encrypt channels' batches in etcd. `main` has only their digests; members hand
/// them to each other over mutual TLS.
struct ChannelKeys: Sendable {
    static let declaration = StoreDeclaration("channel-keys", .fetched)

    private let store: FeatureStore<[UInt8]>
    private let main: LedgerState
    private let network: PeerNetwork

    private static let keyBytes = 32
    /// Enough for a channel's name, a key, or a refusal.
    fileprivate static let messageBytesMax = 1_024
    /// A peer that hangs must not keep the others from being asked.
    private static let timeout = Duration.seconds(15)

    init(_ context: NodeContext) throws {
        store = try FeatureStore(bytes: Self.declaration, context)
        main = context.ledgers.main.engine.state
        network = context.ledgers.main.consortium.peers
    }

    /// Generates and durably stores a key, unless an earlier attempt did, and returns its digest.
    func draw(_ name: String) throws -> Digest {
        let key = try store.read(id(name)) ?? (0..<Self.keyBytes).map { _ in .random(in: 0...255) }
        try store.write(key, as: id(name))
        return .sha256(key)
    }

    /// The announced key, if this node has it.
    func key(_ name: String) throws -> [UInt8]? {
        try store.read(id(name)).flatMap { try isAnnounced($0, name) ? $0 : nil }
    }

    /// The announced key, from this node's store or else from one of the channel's peers.
    func obtain(_ name: String, from peers: PeerNetwork) async throws -> [UInt8] {
        if let key = FailureLog.attempt("reading a channel's key", { try key(name) }) { return key }
        var reason = "none can be reached"
        for node in peers.reachableNodes() {
            do {
                let key = try await withTimeout(Self.timeout) {
                    try await network.post(
                        node, "/peer/v1/channel-key", Array(name.utf8),
                        answerBytesMax: Self.messageBytesMax)
                }
                guard try isAnnounced(key, name) else { throw MalformedBytes("key", .badField) }
                try store.write(key, as: id(name))
                return key
            } catch { reason = error.loggedReason }
        }
        throw NodeError(.unavailable, "no peer gave the key of channel \(name): \(reason)")
    }

    private func isAnnounced(_ key: [UInt8], _ name: String) throws -> Bool {
        try main.overlay.channel(name).flatMap { Digest($0.keyDigest) } == .sha256(key)
    }

    private func id(_ name: String) throws -> Identifier {
        let digest = Digest.sha256(Array(name.utf8))
        return try Identifier(field: digest.bytes.prefix(Identifier.size), of: "name")
    }
}

extension ChannelsFeature: StoreOwner, PeerEndpointProvider {
    package static let stores = [ChannelKeys.declaration]

    package static func answer(_ call: PeerCall, _ responder: PeerResponder) async throws
        -> Response?
    {
        guard call.posts(to: "channel-key") else { return nil }
        return try await responder.exchange(call, limitBytes: ChannelKeys.messageBytesMax) {
            let name = try responder.channel(String(decoding: $0, as: UTF8.self), for: $1).name
            guard let key = try responder.node.services[ChannelRunner.self].keys.key(name) else {
                throw NodeError(.unavailable, "this node does not have the channel's key")
            }
            return key
        }
    }
}
