package import CairnKit
import FoundationEssentials

/// Ties what members keep for each other to the client that speaks to their nodes.
package enum EscrowWiring {
    /// How the node reaches those who keep its keys. Whoever answers must be a node on the ledger.
    package static func connect(_ node: CairnNode) -> HolderConnection.Connect {
        { url in
            guard let server = HTTPURL(base: url) else {
                throw NodeError(.badRequest, "\(url) is not a valid address")
            }
            let certificates = try PeerWiring.certificates(node.identity, hosts: [])
            let answering = Answering()
            let client = try PeerClient(server: server, certificate: { certificates.current }) {
                [peers = node.peers] der in
                try answering.note(try await peers.peer(certificate: der, at: Date()))
            }
            do throws(PeerError) {
                _ = try await client.get("/peer/v1/checkpoint")
            } catch {
                await client.shutdown()
                throw PeerWiring.words(error)
            }
            guard let peer = answering.node else {
                await client.shutdown()
                throw NodeError(.unavailable, "\(url) presented no certificate")
            }
            return HolderConnection(
                node: peer, post: { try await post($0, $1, client) },
                close: { await client.shutdown() })
        }
    }

    /// Seconds between attempts at a piece of a file.
    private static let pauses = [1, 2, 4, 8, 15]

    /// Posts to another node, and says in a node's words why it will not.
    ///
    /// Where the connection breaks, a piece of a file is asked for or sent again: the keys of a
    /// hospital have thousands, and would begin anew with the first.
    static func post(
        _ path: String, _ body: [UInt8], _ client: PeerClient
    ) async throws -> [UInt8] {
        var pauses = pauses[...]
        switch EscrowPath(path) {
        case .piece?, .file?: break
        default: pauses = []
        }
        while true {
            do throws(PeerError) {
                return try await client.post(path, body)
            } catch {
                switch error {
                case .unreachable, .broken: if pauses.isEmpty { throw PeerWiring.words(error) }
                case .stranger, .refused: throw PeerWiring.words(error)
                }
            }
            try await Task.sleep(for: .seconds(pauses.removeFirst()))
        }
    }

    /// A client of somebody who has lost their keys: its certificate is drawn for the occasion. Who
    /// answers is not looked at. What is sent is no secret, and what comes is compared with what
    /// other holders say.
    static func stranger(_ server: HTTPURL) throws -> PeerClient {
        let keys = try NodeKeys.generate()
        let authority = try CertificateAuthority.create(
            memberName: "recovery", key: keys.authority, now: Date())
        let certificates = try PeerWiring.certificates(
            keys: keys, authority: authority.certificate.der, node: Fresh.identifier(), hosts: [])
        return try PeerClient(server: server, certificate: { certificates.current }) { _ in }
    }
}

/// Which node is at the other end: the same one on every connection.
private final class Answering: Sendable {
    private let found = Mutex<PeerDirectory.Node?>(nil)

    var node: PeerDirectory.Node? { found.withLock { $0 } }

    func note(_ node: PeerDirectory.Node) throws {
        try found.withLock { found in
            guard found == nil || found?.id == node.id else {
                throw PeerRefusal(.unknownKey, "a different node responded than before")
            }
            found = node
        }
    }
}
