import CairnKit
import FoundationEssentials

/// The connections to the ordering node.
///
/// That node's keys are on the ledger, and may have been replaced in blocks that this node has not
/// applied yet. So blocks come over a separate connection that accepts any server at the address:
/// each block is signed with a key that this node knows by then. All other requests go to the node
/// that the ledger names.
struct LeaderClients: Sendable {
    let known: PeerClient
    let blocks: PeerClient
    let isSlow: Bool
    /// Throws unless the server that sends the blocks is the ordering node too, according to the
    /// local ledger's current state.
    let confirm: @Sendable () async throws -> Void

    /// The server certificate last presented on the connection for blocks.
    private final class Seen: Sendable {
        let certificate = Mutex<[UInt8]?>(nil)
    }

    /// `nil` where this node orders itself.
    init?(_ node: CairnNode, hosts: [String]) throws {
        guard let membership = node.identity.membership,
            let server = HTTPURL(base: membership.url)
        else { return nil }
        let certificates = try PeerWiring.certificates(node.identity, hosts: hosts)
        let check: @Sendable ([UInt8]) async throws -> Void = {
            [peers = node.peers, leader = node.identity.leader] der in
            guard try await peers.peer(certificate: der, at: Date()).id == leader else {
                throw PeerRefusal(.unknownKey, "the responding node belongs to another member")
            }
        }
        isSlow = node.consortium.peers.isLinkSlow
        let seen = Seen()
        known = try PeerClient(
            server: server, certificate: { certificates.current }, check: check)
        blocks = try PeerClient(
            server: server, silenceSeconds: PeerClient.streamSilenceSeconds,
            certificate: { certificates.current }
        ) { der in
            seen.certificate.withLock { $0 = der }
        }
        confirm = { if let der = seen.certificate.withLock({ $0 }) { try await check(der) } }
    }

    /// Closes all connections.
    func shutdown() async {
        await known.shutdown()
        await blocks.shutdown()
    }
}

extension PeerWiring {
    /// The node's transport to the ordering node over these connections.
    static func transport(_ leader: LeaderClients) -> PeerTransport {
        let client = leader.known
        let link = LedgerLink(isSlow: leader.isSlow)
        var transport = PeerTransport(
            follow: { height, take in
                do {
                    try await link.follow(leader.blocks, from: height, take)
                } catch let error as PeerError {
                    throw words(error)
                }
            },
            confirm: leader.confirm,
            submit: { await link.submit($0, to: client) },
            checkpoints: { try PeerTransport.notes(await client.get("/peer/v1/checkpoint")) },
            cosign: { note in
                _ = try await client.post("/peer/v1/cosignatures", Array(note.utf8))
            },
            showLost: { block in
                _ = try await client.post("/peer/v1/lost", Wire.encode(block.wire))
            })
        transport.isSlow = leader.isSlow
        transport.returnBlocks = { _ = try await client.post("/peer/v1/lost-blocks", $0) }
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
