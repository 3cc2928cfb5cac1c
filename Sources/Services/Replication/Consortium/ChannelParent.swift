package import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering

/// What a private channel takes from `main`: its members, and how they and etcd are reached.
package struct ChannelParent: Sendable {
    /// The node that proposed the channel, and orders it unless etcd does.
    package let creator: Identifier
    let consortium: Consortium
    let isMember: @Sendable (Identifier) -> Bool
    let leaderURL: @Sendable () throws -> String
    let secret: @Sendable (PeerNetwork) async throws -> [UInt8]

    var peers: PeerNetwork { consortium.peers }

    /// - Parameters:
    ///   - consortium: the consortium of `main`.
    ///   - leaderURL: the address that the ordering node has announced; empty if it has not.
    ///   - secret: waits for the key of the channel's values in etcd, which the given peers may
    ///     have.
    package init(
        _ consortium: Consortium, creator: Identifier,
        isMember: @escaping @Sendable (Identifier) -> Bool,
        leaderURL: @escaping @Sendable () throws -> String,
        secret: @escaping @Sendable (PeerNetwork) async throws -> [UInt8]
    ) {
        self.consortium = consortium
        self.creator = creator
        self.isMember = isMember
        self.leaderURL = leaderURL
        self.secret = secret
    }
}

extension PeerNetwork {
    /// The transport to a private channel's ordering node; `nil` on `main`.
    package var channelTransport: PeerTransport? {
        guard let parent, let dialer else { return nil }
        let leader = parent.creator
        let channel = engine.channel
        // Certificates are checked only when a connection is made.
        @Sendable func requireInService() throws {
            guard !isInService(leader) else { return }
            throw NodeError(.unavailable, "the ordering node was retired, or its member removed")
        }
        @Sendable func address() throws -> PeerAddress {
            try requireInService()
            let url = try parent.leaderURL()
            guard !url.isEmpty || routes.relay(to: leader) != nil else {
                throw NodeError(.unavailable, "the ordering node is not connected to a relay")
            }
            return PeerAddress(url: url, node: leader, channel: channel)
        }
        @Sendable func post(_ route: String, _ body: [UInt8]) async throws -> [UInt8] {
            try await dialer.post(address(), "/peer/v1/" + route, body, PeerTransport.notesBytesMax)
        }
        var transport = PeerTransport(
            follow: { height, take in
                try await dialer.stream(address(), height, false) { message in
                    try requireInService()
                    try await take(message)
                }
            },
            submit: { bytes in
                do { return try await dialer.submit(address(), bytes) } catch {
                    return .unreachable
                }
            },
            checkpoints: { try PeerTransport.notes(await post("checkpoint", [])) },
            cosign: { _ = try await post("cosignatures", Array($0.utf8)) },
            showLost: { _ = try await post("lost", Wire.encode($0.wire)) })
        transport.isSlow = isLinkSlow
        transport.returnBlocks = { _ = try await post("lost-blocks", $0) }
        return transport
    }
}
