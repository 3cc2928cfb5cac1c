import CairnKit
import FoundationEssentials

/// The connections to the ordering node.
///
/// That node's keys are on the ledger, and may have been replaced in blocks that this node has not
/// applied yet. So blocks come over a separate connection that accepts any server at the address:
/// each block is signed with a key that this node knows by then. All other requests go to the node
/// that the ledger names.
final class LeaderClients: Sendable {
    let isSlow: Bool
    private let certificates: NodeCertificates
    private let consortium: Consortium
    private let check: @Sendable ([UInt8]) async throws -> Void
    private let clients = Mutex<Clients?>(nil)
    /// The server certificate last presented on the connection for blocks.
    private let seen = Seen()

    private struct Clients {
        let url: String
        let known, blocks: PeerClient
    }

    private final class Seen: Sendable {
        let certificate = Mutex<[UInt8]?>(nil)
    }

    init(_ node: CairnNode, hosts: [String]) throws {
        certificates = try PeerWiring.certificates(node.identity, hosts: hosts)
        consortium = node.consortium
        isSlow = node.consortium.peers.isLinkSlow
        check = { [peers = node.peers, engine = node.engine] der in
            guard try await peers.peer(certificate: der, at: Date()).id == engine.leader else {
                throw PeerRefusal(.unknownKey, "the responding node belongs to another member")
            }
        }
    }

    /// The client for all requests but blocks.
    func known() async throws -> PeerClient {
        if let client = clients.withLock({ $0?.known }) { return client }
        return try await connect().known
    }

    /// The client for blocks, at the present address: the orderer may have moved or been replaced.
    func blocks() async throws -> PeerClient { try await connect().blocks }

    /// Throws unless the server that sends the blocks is the ordering node too, according to the
    /// local ledger's current state.
    func confirm() async throws {
        if let der = seen.certificate.withLock({ $0 }) { try await check(der) }
    }

    private func connect() async throws -> Clients {
        guard let url = consortium.ordererURL, let server = HTTPURL(base: url) else {
            throw NodeError(.unavailable, "the address of the ordering node is not known")
        }
        let (made, replaced): (Clients, Clients?) = try clients.withLock { clients in
            if let clients, clients.url == url { return (clients, nil) }
            let certificate = { @Sendable [certificates] in certificates.current }
            let made = Clients(
                url: url,
                known: try PeerClient(server: server, certificate: certificate, check: check),
                blocks: try PeerClient(
                    server: server, silenceSeconds: PeerClient.streamSilenceSeconds,
                    certificate: certificate
                ) { [seen] der in seen.certificate.withLock { $0 = der } })
            defer { clients = made }
            return (made, clients)
        }
        await Self.close(replaced)
        return made
    }

    /// Closes all connections.
    func shutdown() async { await Self.close(clients.withLock { $0 }) }

    private static func close(_ clients: Clients?) async {
        await clients?.known.shutdown()
        await clients?.blocks.shutdown()
    }
}

extension PeerWiring {
    /// The node's transport to the ordering node over these connections.
    static func transport(_ leader: LeaderClients) -> PeerTransport {
        let link = LedgerLink(isSlow: leader.isSlow)
        var transport = PeerTransport(
            follow: { height, take in
                do {
                    try await link.follow(leader.blocks(), from: height, take)
                } catch let error as PeerError {
                    throw words(error)
                }
            },
            confirm: leader.confirm,
            submit: { bytes in
                guard let client = try? await leader.known() else { return .unreachable }
                return await link.submit(bytes, to: client)
            },
            checkpoints: {
                try PeerTransport.notes(await leader.known().get("/peer/v1/checkpoint"))
            },
            cosign: { note in
                _ = try await leader.known().post("/peer/v1/cosignatures", Array(note.utf8))
            },
            showLost: { block in
                _ = try await leader.known().post("/peer/v1/lost", Wire.encode(block.wire))
            })
        transport.isSlow = leader.isSlow
        transport.returnBlocks = {
            _ = try await leader.known().post("/peer/v1/lost-blocks", $0)
        }
        return transport
    }

    /// The outcome of a submission that failed with an error. It is `.uncertain` unless the
    /// submission is known not to have been accepted.
    static func forwarded(_ error: PeerError) -> FollowedOrdering.Forwarded {
        switch error {
        case .unreachable, .stranger: .unreachable
        case .broken: .uncertain
        case .refused(429, _): .full
        case .refused(503, _): .unreachable
        case .refused(let status, let answer):
            status < 500 ? .refused(reason: answer.code) : .uncertain
        }
    }
}
