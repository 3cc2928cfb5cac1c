import FoundationEssentials
package import LedgerRuntime
import Synchronization

/// Exchanges shared records with another member's node. The transport itself (TLS, HTTP) is
/// injected, since this target has no networking code.
package struct SharingTransport: Sendable {
    /// Largest message between nodes about shares: a batch, a segment of 8 MiB, and an intent.
    package static let messageBytesMax = 16 << 20

    /// Who is at the other end.
    package var peer: @Sendable () async throws -> PeerDirectory.Node
    /// Sends this node's progress on the peer's shares, and returns the next batch.
    package var fetch: @Sendable (_ progress: [UInt8]) async throws -> [UInt8]
    /// Sends a batch of this node's shares, and returns the peer's progress.
    package var hand: @Sendable (_ batch: [UInt8]) async throws -> [UInt8]
    /// Exchanges the members' staff listings with the peer.
    package var list: @Sendable (_ news: [UInt8]) async throws -> [UInt8]
    /// Posts to any other peer route.
    package var post: @Sendable (_ path: String, _ body: [UInt8]) async throws -> [UInt8]

    package init(
        peer: @escaping @Sendable () async throws -> PeerDirectory.Node,
        fetch: @escaping @Sendable ([UInt8]) async throws -> [UInt8],
        hand: @escaping @Sendable ([UInt8]) async throws -> [UInt8],
        list: @escaping @Sendable ([UInt8]) async throws -> [UInt8],
        post: @escaping @Sendable (String, [UInt8]) async throws -> [UInt8]
    ) {
        self.peer = peer
        self.fetch = fetch
        self.hand = hand
        self.list = list
        self.post = post
    }
}
