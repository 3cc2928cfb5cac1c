import CairnKit
import FoundationEssentials

/// HTTP clients for other nodes, made when they are first needed. Each checks on the ledger that
/// the expected node answers.
final class PeerConnections: Sendable {
    /// Each use has its own connections, so that a busy one does not delay the others.
    enum Use: Hashable { case requests, relayedRequests, tunnels }

    private struct Target: Hashable {
        /// `nil` for `PeerNetwork.contact`.
        let node: Identifier?
        let channel: String
        let use: Use
    }

    private let peers: PeerDirectory
    private let certificates: NodeCertificates
    /// A client is replaced when its node's address changes.
    private let clients = Mutex<[Target: (address: PeerAddress, client: PeerClient)]>([:])

    init(_ node: CairnNode, hosts: [String]) throws {
        peers = node.peers
        certificates = try PeerWiring.certificates(node.identity, hosts: hosts)
    }

    /// The shared client for an address.
    func client(_ address: PeerAddress, for use: Use) async throws -> PeerClient {
        let target = Target(node: address.node, channel: address.channel, use: use)
        let (client, replaced): (PeerClient, PeerClient?) = try clients.withLock { clients in
            let known = clients[target]
            if let known, known.address == address { return (known.client, nil) }
            let client = try connect(
                address, silence: nil, connections: use == .tunnels ? 2 * Tunnels.acceptedMax : 8)
            clients[target] = (address, client)
            return (client, known?.client)
        }
        await replaced?.shutdown()
        return client
    }

    /// Runs `body` with a client of its own, which gives up on a stream that falls silent.
    func streaming(from address: PeerAddress, _ body: (PeerClient) async throws -> Void)
        async throws
    {
        let client = try connect(address, silence: PeerClient.streamSilenceSeconds, connections: 8)
        var failure: (any Error)?
        do { try await body(client) } catch { failure = error }
        await client.shutdown()
        if let failure { throw failure }
    }

    /// Which node on the ledger answers at a URL.
    func identify(_ url: HTTPURL) async throws -> Identifier? {
        let found = Watched<Identifier?>(nil)
        let client = try PeerClient(
            server: url, certificate: { [certificates] in certificates.current }
        ) { [peers] der in
            let node = try await peers.peer(certificate: der, at: Date()).id
            found.withLock { $0 = node }
        }
        _ = try? await client.post("/peer/v1/head", [])
        await client.shutdown()
        return found.withLock { $0 }
    }

    private func connect(_ address: PeerAddress, silence: Int64?, connections: Int) throws
        -> PeerClient
    {
        guard let server = HTTPURL(base: address.url), server.isSecure else {
            throw NodeError(.unavailable, "a peer's address is not a valid https URL")
        }
        return try PeerClient(
            server: server, silenceSeconds: silence, connections: connections,
            certificate: { [certificates] in certificates.current }
        ) { [peers] der in
            if try PeerDirectory.keyID(certificate: der) == address.key { return }
            let found = try await peers.peer(certificate: der, at: Date()).id
            guard found == address.node ?? found else {
                throw PeerRefusal(.unknownKey, "another node answers at that node's address")
            }
        }
    }

    /// Closes all connections.
    func shutdown() async {
        await withDiscardingTaskGroup { group in
            for (_, client) in clients.withLock({ Array($0.values) }) {
                group.addTask { await client.shutdown() }
            }
        }
    }
}
