import CairnKit
import FoundationEssentials

/// Connections to the nodes that `--partner` names. Sharing finds all others by `PeerNetwork`.
final class PartnerClients: Sendable {
    let transports: [SharingTransport]
    private let clients: [PeerClient]

    init(_ node: CairnNode, urls: [HTTPURL], hosts: [String]) throws {
        var transports: [SharingTransport] = []
        var clients: [PeerClient] = []
        for url in urls {
            let certificates = try PeerWiring.certificates(node.identity, hosts: hosts)
            let seen = Seen()
            let client = try PeerClient(server: url, certificate: { certificates.current }) {
                [peers = node.peers] der in
                // Any node on the ledger is accepted: only it can decrypt what is encrypted to it.
                seen.peer = try await peers.peer(certificate: der, at: Date()).id
            }
            clients.append(client)
            transports.append(
                PartnerClients.transport(client) { [peers = node.peers] in
                    if seen.peer == nil { _ = try await client.get("/peer/v1/checkpoint") }
                    // A connection can last for months, so look up the peer's current keys.
                    guard let id = seen.peer, let peer = try peers.node(id) else {
                        throw PeerRefusal(.malformed, "the partner presented no certificate")
                    }
                    return peer
                })
        }
        self.transports = transports
        self.clients = clients
    }

    /// The node that was last at the other end of the connection.
    private final class Seen: Sendable {
        private let node = Mutex<Identifier?>(nil)
        var peer: Identifier? {
            get { node.withLock { $0 } }
            set { node.withLock { $0 = newValue } }
        }
    }

    private static func transport(
        _ client: PeerClient, peer: @escaping @Sendable () async throws -> PeerDirectory.Node
    ) -> SharingTransport {
        var transport = SharingTransport(
            peer: {
                do { return try await peer() } catch let error as PeerError {
                    throw PeerWiring.words(error)
                }
            },
            fetch: { try await post("/peer/v1/shares", $0, client) },
            hand: { try await post("/peer/v1/copies", $0, client) },
            list: { try await post("/peer/v1/directory", $0, client) })
        transport.post = { try await post($0, $1, client) }
        return transport
    }

    /// Retries once, since the peer may just have closed an idle connection. Both kinds of message
    /// are safe to repeat.
    private static func post(
        _ target: String, _ body: [UInt8], _ client: PeerClient
    ) async throws -> [UInt8] {
        let limit = SharingTransport.messageBytesMax
        do throws(PeerError) {
            return try await client.post(target, body, answerBytesMax: limit)
        } catch {
            guard case .broken = error, !Task.isCancelled else { throw PeerWiring.words(error) }
        }
        do throws(PeerError) {
            return try await client.post(target, body, answerBytesMax: limit)
        } catch {
            throw PeerWiring.words(error)
        }
    }

    /// Closes all connections.
    func shutdown() async { for client in clients { await client.shutdown() } }
}
