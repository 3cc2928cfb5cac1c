import FeatureKit
import FoundationEssentials
import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import LedgerRuntime
import NIOCore
import NodeSupport
import Ordering
import Replication

/// Connects two nodes that can both reach this one, but not each other.
///
/// A node that wants to be reached keeps a stream of `RelayNotice`s open. A caller opens a
/// *tunnel* to it, the notice names the tunnel, and that node takes the other end. Each end is one
/// HTTP request, whose body the relay copies into the other's response. The bytes are a TLS
/// connection between the two nodes, so the relay can neither read nor alter them.
final class PeerRelay: Sendable {
    private struct Client {
        /// Tells its stream from an earlier one, whose connection may be dead.
        let stream: Identifier
        let announcement: AddressAnnouncement?
        var newTunnels: [Identifier] = []
    }

    private struct End {
        let body: RequestBody
        let channel: any Channel
    }

    private struct Tunnel {
        let caller, callee: Identifier
        let opened = ContinuousClock.now
        let near: End
        var far: End?

        func close() { for end in [near, far] { end?.channel.close(promise: nil) } }
    }

    private struct State {
        var clients: [Identifier: Client] = [:]
        /// Counts the changes to `clients`.
        var version = 0
        var tunnels: [Identifier: Tunnel] = [:]
    }

    private let own: Identifier
    private let peers: PeerNetwork
    private let startMs: UInt64
    private let state = Watched(State())

    /// Well within `PeerClient.streamSilenceSeconds`.
    private static let heartbeat = Duration.seconds(4)
    /// How long a tunnel waits for its far end, which may need a handshake on a slow link.
    private static let patience = Duration.seconds(8)
    /// Each takes two connections, and the ledger's must find room beside them.
    private static let tunnelsMax = GatewayLimits.peerConnectionsComfortable * 2 / 5

    init(_ node: CairnNode, startMs: UInt64) {
        self.startMs = startMs
        own = node.identity.node
        peers = node.consortium.peers
    }

    /// Ends all streams and tunnels.
    func close() {
        for (node, client) in state.withLock({ $0.clients }) { remove(node, client.stream) }
        for tunnel in state.withLock({ $0.tunnels }).values { tunnel.close() }
    }

    // MARK: Connected nodes

    /// Streams notices to a node until it disconnects, connects anew or is out of service.
    ///
    /// - Parameter address: its announcement as JSON in hex, if it listens.
    func notices(for node: Identifier, address: String?, on channel: any Channel) throws
        -> Response
    {
        let announcement = try address.map { text in
            guard let bytes = Hex.decode(text),
                let found = try? JSONDecoder().decode(AddressAnnouncement.self, from: Data(bytes))
            else { throw NodeError(.badRequest, "the announced address is malformed") }
            try peers.learn(found, of: node, from: node)
            return found
        }
        return Self.stream { [self] writer in
            var random = SystemRandomNumberGenerator()
            let stream = Identifier(using: &random)
            change(node) { $0 = Client(stream: stream, announcement: announcement) }
            channel.closeFuture.whenComplete { _ in self.remove(node, stream) }
            defer { remove(node, stream) }
            let ownAddress = try await peers.announcement(atMs: startMs)
            var version = -1
            while peers.isInService(node), var notice = take(for: node, stream, after: &version) {
                notice.nodes?["\(own)"] = ownAddress
                try await writer.write(ByteBuffer(bytes: notice.line))
                await state.wait(atMost: Self.heartbeat) { [version] in
                    $0.version == version && $0.clients[node]?.newTunnels.isEmpty == true
                }
            }
        }
    }

    /// What a node has not been told yet; `nil` once its stream is over.
    private func take(for node: Identifier, _ stream: Identifier, after version: inout Int)
        -> RelayNotice?
    {
        state.withLock { state in
            guard let client = state.clients[node], client.stream == stream else { return nil }
            var notice = RelayNotice()
            if version != state.version {
                version = state.version
                notice.nodes = Dictionary(
                    uniqueKeysWithValues: state.clients.map { ("\($0)", $1.announcement) })
            }
            if !client.newTunnels.isEmpty { notice.tunnels = client.newTunnels.map { "\($0)" } }
            state.clients[node]?.newTunnels = []
            return notice
        }
    }

    private func remove(_ node: Identifier, _ stream: Identifier) {
        change(node) { if $0?.stream == stream { $0 = nil } }
    }

    /// Changes a node's entry. The tunnels to it end with its stream, since it may have moved.
    private func change(_ node: Identifier, _ body: (inout Client?) -> Void) {
        let ended = state.change { state -> [Tunnel]? in
            let before = state.clients[node]?.stream
            body(&state.clients[node])
            guard state.clients[node]?.stream != before else { return nil }
            state.version += 1
            peers.routes.note(Set(state.clients.keys), at: own)
            return state.tunnels.values.filter { $0.callee == node }
        }
        for tunnel in ended ?? [] { tunnel.close() }
    }

    // MARK: Tunnels

    /// Opens a tunnel, and answers once the callee has taken its other end.
    func open(
        from caller: Identifier, to callee: Identifier, _ request: Request, on channel: any Channel
    ) async throws -> Response {
        var random = SystemRandomNumberGenerator()
        let id = Identifier(using: &random)
        let near = End(body: request.body, channel: channel)
        let surplus = state.change { state in
            state.tunnels[id] = Tunnel(caller: caller, callee: callee, near: near)
            state.clients[callee]?.newTunnels.append(id)
            return Self.surplus(among: &state.tunnels)
        }
        surplus?.close()
        channel.closeFuture.whenComplete { [state] _ in state.change { $0.tunnels[id] = nil } }
        await state.wait(atMost: Self.patience) {
            $0.clients[callee] != nil && $0.tunnels[id].map { $0.far == nil } == true
        }
        let far = state.withLock { state in
            if state.tunnels[id]?.far == nil { state.tunnels[id] = nil }
            return state.tunnels[id]?.far
        }
        guard let far else { throw NodeError(.unavailable, "the node does not answer its relay") }
        return Self.copying(far.body)
    }

    /// Gives a tunnel its far end.
    func accept(_ id: Identifier, by node: Identifier, _ request: Request, on channel: any Channel)
        throws -> Response
    {
        let near = state.change { state -> End? in
            guard let tunnel = state.tunnels[id], tunnel.callee == node, tunnel.far == nil else {
                return nil
            }
            state.tunnels[id]?.far = End(body: request.body, channel: channel)
            return tunnel.near
        }
        guard let near else { throw NodeError(.notFound, "no such tunnel waits for this node") }
        return Self.copying(near.body)
    }

    /// Beyond the limit, removes the oldest tunnel of the caller that has the most. That one is
    /// probably idle, and a caller that opens many displaces only its own.
    private static func surplus(among tunnels: inout [Identifier: Tunnel]) -> Tunnel? {
        guard tunnels.count > tunnelsMax else { return nil }
        let most = Dictionary(grouping: tunnels, by: \.value.caller).values.max {
            $0.count < $1.count
        }
        let oldest = most?.min { $0.value.opened < $1.value.opened }
        return oldest.flatMap { tunnels.removeValue(forKey: $0.key) }
    }

    /// Closing this connection afterwards interrupts its own request, and so ends the other
    /// direction too. The TLS connection inside notices if bytes are missing.
    private static func copying(_ body: RequestBody) -> Response {
        stream { writer in
            do {
                for try await piece in body { try await writer.write(piece) }
            } catch is BodyInterrupted {}
        }
    }

    private static func stream(
        _ write: @escaping @Sendable (inout any ResponseBodyWriter) async throws -> Void
    ) -> Response {
        Response(
            status: .ok, headers: [.contentType: Response.octets, .connection: "close"],
            body: ResponseBody { writer in
                try await write(&writer)
                try await writer.finish(nil)
            })
    }
}
