import CairnKit
import FoundationEssentials

/// Connections to other nodes, made when they are first needed.
final class PeerClients: Sendable {
    private let peers: PeerDirectory
    private let certificates: NodeCertificates
    private let listening: PeerListening
    /// The clients by target. A client is replaced when its node's address changes.
    private let clients = Mutex<[Target: (address: PeerAddress, client: PeerClient)]>([:])
    /// By channel.
    private let links = Mutex<[String: LedgerLink]>([:])
    /// On a slow link, the ordering service in which this node's writes are queued.
    private let writes: (any OrderingService)?

    /// Channels have their own connections, so that a busy one does not delay the others.
    private struct Target: Hashable {
        /// `nil` for `PeerNetwork.contact`.
        let node: Identifier?
        let channel: String
    }

    /// How long an upload of shared copies waits for writes at most, so that steady writing does
    /// not stop sharing.
    private static let yieldTime = Duration.seconds(60)
    /// Longer than the gap between two submissions of a backlog.
    private static let quietTime = Duration.seconds(1)

    init(_ node: CairnNode, listening: PeerListening) throws {
        peers = node.peers
        certificates = try PeerWiring.certificates(node.identity, hosts: listening.hosts)
        self.listening = listening
        writes = node.consortium.peers.isLinkSlow ? node.engine.ordering : nil
    }

    private func link(_ address: PeerAddress) -> LedgerLink {
        links.withLock { links in
            let channel = address.channel
            let link = links[channel] ?? LedgerLink(isSlow: writes != nil, channel: channel)
            links[channel] = link
            return link
        }
    }

    var dialer: PeerDialer {
        PeerDialer(
            ownURL: { await self.listening.address() },
            post: { address, path, body, answerBytesMax in
                if ["/peer/v1/copies", "/peer/v1/copy-parts"].contains(path) {
                    try await self.yieldToWrites(body.count)
                }
                let client = try await self.client(address)
                let path = PeerAddress.path(path, on: address.channel)
                do throws(PeerError) {
                    return try await client.post(path, body, answerBytesMax: answerBytesMax)
                } catch {
                    throw PeerClients.words(error)
                }
            },
            stream: { address, height, isProxied, take in
                let client = try self.connect(address, silence: PeerClient.streamSilenceSeconds)
                var failure: (any Error)?
                do {
                    try await self.link(address).follow(
                        client, from: height, isProxied: isProxied, take)
                } catch {
                    failure = (error as? PeerError).map(PeerClients.words) ?? error
                }
                await client.shutdown()
                if let failure { throw failure }
            },
            submit: { address, bytes in
                guard let client = try? await self.client(address) else { return .unreachable }
                return await self.link(address).submit(bytes, to: client)
            })
    }

    /// Holds a large upload back while this node catches up or submits a backlog.
    private func yieldToWrites(_ bytes: Int) async throws {
        guard let writes, bytes > LedgerLink.smallBytes else { return }
        let start = ContinuousClock.now
        var busy = start
        while ContinuousClock.now < min(busy + Self.quietTime, start + Self.yieldTime) {
            if !writes.isConnected || writes.status.queuedBytes > LedgerLink.smallBytes {
                busy = .now
            }
            try await Task.sleep(for: Self.quietTime / 10)
        }
    }

    private func client(_ address: PeerAddress) async throws -> PeerClient {
        let target = Target(node: address.node, channel: address.channel)
        let (client, replaced): (PeerClient, PeerClient?) = try clients.withLock { clients in
            let known = clients[target]
            if let known, known.address == address { return (known.client, nil) }
            let client = try connect(address, silence: nil)
            clients[target] = (address, client)
            return (client, known?.client)
        }
        await replaced?.shutdown()
        return client
    }

    private func connect(_ address: PeerAddress, silence: Int64?) throws -> PeerClient {
        guard let server = HTTPURL(base: address.url), server.isSecure else {
            throw NodeError(.unavailable, "a peer's address is not a valid https URL")
        }
        return try PeerClient(
            server: server, silenceSeconds: silence,
            certificate: { [certificates] in certificates.current }
        ) { [peers] der in
            if try PeerDirectory.keyID(certificate: der) == address.key { return }
            let found = try await peers.peer(certificate: der, at: Date()).id
            guard found == address.node ?? found else {
                throw PeerRefusal(.unknownKey, "another node answers at that node's address")
            }
        }
    }

    private static func words(_ error: PeerError) -> any Error {
        if case .refused(_, let answer) = error, let code = PeerRefusal.Code(rawValue: answer.code)
        {
            return PeerRefusal(code, answer.message, hint: answer.hint)
        }
        return PeerWiring.words(error)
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
