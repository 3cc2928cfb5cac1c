import ClientKit
import FeatureKit
import FoundationEssentials
import LedgerCore
package import LedgerRuntime
import NodeSupport
import Synchronization

/// The connections to other members' nodes that keep this one's fragments.
package final class FragmentClients: Sendable {
    /// The host names in this node's certificate.
    private let hosts: [String]
    private let clients = Mutex<[FragmentPeers.Host: PeerClient]>([:])

    package init(hosts: [String]) { self.hosts = hosts }

    /// The transport that the node uses to reach them.
    package var peers: FragmentPeers { FragmentPeers { [self] in try way(to: $0, $1, $2) } }

    /// Runs `body`, then closes all connections.
    package func during<Value>(_ body: () async throws -> Value) async throws -> Value {
        let result: Result<Value, any Error>
        do { result = .success(try await body()) } catch { result = .failure(error) }
        await shutdown()
        return try result.get()
    }

    /// Closes all connections.
    package func shutdown() async {
        for client in clients.withLock({ $0.values }) { await client.shutdown() }
    }

    /// The connection to a host. Before a request is sent, the ledger must confirm that the
    /// server's certificate belongs to a node of the expected member.
    private func way(
        to host: FragmentPeers.Host, _ identity: NodeIdentity, _ peers: PeerDirectory
    ) throws -> FragmentPeers.Way {
        if let known = clients.withLock({ $0[host] }) { return way(known) }
        guard let server = HTTPURL(base: host.url), server.isSecure else {
            throw NodeError(.conflict, "\(host.url) is not a valid https node address")
        }
        let certificates = try PeerWiring.certificates(identity, hosts: hosts)
        let client = try PeerClient(server: server, certificate: { certificates.current }) { der in
            let peer = try await peers.peer(certificate: der, at: Date())
            guard peer.member == host.member else {
                throw PeerRefusal(.unknownKey, "the responding node belongs to another member")
            }
        }
        clients.withLock { $0[host] = client }
        return way(client)
    }

    private func way(_ client: PeerClient) -> FragmentPeers.Way {
        { call in
            do throws(PeerError) {
                return try await FragmentClients.post(call, client)
            } catch {
                // The peer may just have closed an idle connection. Every call is safe to repeat.
                guard case .broken = error, !Task.isCancelled else { throw PeerWiring.words(error) }
            }
            do throws(PeerError) {
                return try await FragmentClients.post(call, client)
            } catch {
                throw PeerWiring.words(error)
            }
        }
    }

    private static func post(
        _ call: [UInt8], _ client: PeerClient
    ) async throws(PeerError) -> [UInt8] {
        try await client.post(
            "/peer/v1/fragments", call, answerBytesMax: CairnNode.fragmentCallBytesMax)
    }
}
