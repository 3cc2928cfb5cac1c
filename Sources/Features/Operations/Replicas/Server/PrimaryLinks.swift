import CairnKit
import FoundationEssentials

/// The connections to a primary. Forwarded requests have their own, since they wait for the feed.
struct PrimaryLink: Sendable {
    let node: String
    let url: String
    let feed: PeerClient
    let requests: PeerClient

    /// One batch of the keystore comes whole, and an erasure rewrites a patient's keys in one.
    private static let answerBytesMax = 1 << 30

    func ask<Answer: Decodable>(_ name: String, _ request: some Encodable) async throws -> Answer {
        let answer = try await feed.post(
            "/peer/v1/replica-\(name)", [UInt8](try JSONEncoder().encode(request)),
            answerBytesMax: PrimaryLink.answerBytesMax)
        return try JSONDecoder().decode(Answer.self, from: Data(answer))
    }
}

/// Makes and keeps the connections to the member's other nodes.
final class PrimaryLinks: Sendable {
    private let identity: NodeIdentity
    private let peers: PeerDirectory
    private let links = Mutex<[PrimaryLink]>([])

    /// Forwarded requests that are under way at once; more wait for a connection.
    private static let requestsMax = 32

    init(_ identity: NodeIdentity, _ peers: PeerDirectory) {
        self.identity = identity
        self.peers = peers
    }

    func link(to node: String, at url: String) throws -> PrimaryLink {
        try links.withLock { links in
            if let known = links.first(where: { $0.node == node && $0.url == url }) { return known }
            guard let server = HTTPURL(base: url), server.isSecure else {
                throw NodeError(.unavailable, "the primary's peer URL is not an https URL")
            }
            let certificates = try PeerWiring.certificates(identity, hosts: [])
            func client(_ connections: Int) throws -> PeerClient {
                try PeerClient(
                    server: server, connections: connections, certificate: { certificates.current }
                ) { [identity, peers] in
                    try await PrimaryLinks.check($0, isOf: node, identity, peers)
                }
            }
            let link = PrimaryLink(
                node: node, url: url, feed: try client(2),
                requests: try client(PrimaryLinks.requestsMax))
            links.append(link)
            return link
        }
    }

    /// Checks the peer against the member's own certificate authority. A replica's ledger may not
    /// know the primary or its newest key yet, and cannot advance without the primary.
    private static func check(
        _ der: [UInt8], isOf node: String, _ identity: NodeIdentity, _ peers: PeerDirectory
    ) async throws {
        let certificate = try MemberCertificate(der: der)
        guard let holder = certificate.holder, holder.description == node,
            try peers.node(holder)?.isRetired != true
        else { throw PeerRefusal(.unknownKey, "the responding node is not the primary") }
        try await PeerDirectory.check(
            certificate, by: try MemberCertificate(der: identity.authority), at: Date())
    }

    func shutdown() async {
        let all = links.withLock { links in
            defer { links = [] }
            return links
        }
        for link in all {
            await link.feed.shutdown()
            await link.requests.shutdown()
        }
    }
}
