import CairnKit
import NIOCore
import NIOPosix

/// This node's ends of the tunnels through relays (`PeerRelay`).
///
/// They work like SSH's port forwarding. A port on loopback, the *entrance*, leads to another node,
/// and a tunnel from another node leads to this node's listener. So the usual client and server
/// run TLS from end to end, and check each other's certificates as on a direct connection.
final class Tunnels: Sendable {
    static let loopback = "127.0.0.1"

    private enum Job {
        case call(Identifier, TunnelSocket)
        case accept(Identifier, relay: Identifier)
    }

    private let own: Identifier
    private let peers: PeerNetwork
    private let connections: PeerConnections
    private let listening: PeerListening
    private let jobs = AsyncStream<Job>.makeStream()
    private let entrances = Mutex<[Identifier: EventLoopFuture<any Channel>]>([:])
    private let accepted = Atomic(0)

    /// The most tunnels to this node, so that a relay cannot use up its sockets.
    static let acceptedMax = 256

    init(_ node: CairnNode, _ connections: PeerConnections, _ listening: PeerListening) {
        own = node.identity.node
        peers = node.consortium.peers
        self.connections = connections
        self.listening = listening
    }

    /// The local URL that leads to a node.
    func entrance(to node: Identifier) async throws -> String {
        let bound = entrances.withLock { [jobs = jobs.continuation] entrances in
            if let known = entrances[node] { return known }
            let bound = ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .childChannelInitializer { channel in
                    channel.eventLoop.makeCompletedFuture {
                        let result = jobs.yield(.call(node, try TunnelSocket(channel)))
                        if case .terminated = result { throw CancellationError() }
                    }
                }.bind(host: Self.loopback, port: 0)
            entrances[node] = bound
            return bound
        }
        guard let port = try? await bound.get().localAddress?.port else {
            entrances.withLock { $0[node] = nil }
            throw NodeError(.unavailable, "no local port is free for a connection through a relay")
        }
        return "https://\(Self.loopback):\(port)"
    }

    /// Takes the far end of a tunnel that a relay has announced.
    func accept(_ tunnel: Identifier, at relay: Identifier) {
        guard accepted.add(1, ordering: .relaxed).newValue <= Self.acceptedMax else {
            accepted.subtract(1, ordering: .relaxed)
            return
        }
        jobs.continuation.yield(.accept(tunnel, relay: relay))
    }

    /// Carries the tunnels until it is cancelled. One that fails just closes: the request inside
    /// it reports that.
    func run() async {
        await withDiscardingTaskGroup { group in
            for await job in jobs.stream { group.addTask { try? await self.carryOut(job) } }
        }
        for bound in entrances.withLock({ $0.values }) {
            bound.whenSuccess { $0.close(promise: nil) }
        }
    }

    private func carryOut(_ job: Job) async throws {
        switch job {
        case .call(let node, let socket):
            try await connect(socket, to: "tunnels?to=\(node)", at: peers.routes.relay(to: node))
        case .accept(let tunnel, let relay):
            defer { accepted.subtract(1, ordering: .relaxed) }
            guard let listener = await listening.localAddress() else { return }
            let socket = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .connect(host: listener.host, port: listener.port) { channel in
                    channel.eventLoop.makeCompletedFuture { try TunnelSocket(channel) }
                }
            try await connect(socket, to: "tunnels/\(tunnel)", at: relay)
        }
    }

    /// Copies bytes both ways between a socket and a relay, and closes the socket afterwards.
    private func connect(_ socket: TunnelSocket, to route: String, at relay: Identifier?)
        async throws
    {
        defer { socket.channel.close(promise: nil) }
        guard let relay else { return }
        let url =
            relay == own
            ? await listening.localAddress()?.description : peers.address(of: relay)?.url
        guard let url else { return }
        let client = try await connections.client(
            PeerAddress(url: url, node: relay), for: .tunnels)
        try await withTaskCancellationHandler {
            // Without Expect, the server would wait for the body's first bytes.
            let answer = try await client.relay(
                "POST", "/peer/v1/" + route, headers: [("expect", "100-continue")], body: socket,
                bodyBytes: nil)
            guard answer.status == HTTPResponse.Status.ok.code else { return }
            try await answer.forEach { try await socket.channel.writeAndFlush($0) }
        } onCancel: {
            socket.channel.close(promise: nil)
        }
    }
}
