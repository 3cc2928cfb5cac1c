import FoundationEssentials
package import LedgerRuntime
import Synchronization

/// How another member's node is reached for what members share. The transport itself (TLS, HTTP) is
/// handed in: this target knows no network.
package struct SharingTransport: Sendable {
    /// Who is at the other end.
    package var peer: @Sendable () async throws -> PeerDirectory.Node
    /// Says how far this node has come with what the other shares; gives what comes next.
    package var fetch: @Sendable (_ progress: [UInt8]) async throws -> [UInt8]
    /// Hands over what this node shares with the other; gives how far that has come.
    package var hand: @Sendable (_ batch: [UInt8]) async throws -> [UInt8]
    /// Says whose names this node has; gives whose the other has.
    package var list: @Sendable (_ news: [UInt8]) async throws -> [UInt8]
    /// Posts to any other peer route; `nil` where the peer network reaches that node.
    package var post: (@Sendable (_ path: String, _ body: [UInt8]) async throws -> [UInt8])?

    package init(
        peer: @escaping @Sendable () async throws -> PeerDirectory.Node,
        fetch: @escaping @Sendable ([UInt8]) async throws -> [UInt8],
        hand: @escaping @Sendable ([UInt8]) async throws -> [UInt8],
        list: @escaping @Sendable ([UInt8]) async throws -> [UInt8]
    ) {
        self.peer = peer
        self.fetch = fetch
        self.hand = hand
        self.list = list
    }
}
