package import LedgerCore
package import NodeSupport

/// How this node reaches other members' nodes that keep its fragments. The transport itself (TLS,
/// HTTP) is handed in: this target knows no network.
package struct FragmentPeers: Sendable {
    /// Makes the way to a node, which connects when it is first used.
    package var way: @Sendable (Host, NodeIdentity, PeerDirectory) throws -> Way

    /// Sends a call and gives the reply; throws `NodeError` where there is none. Before anything is
    /// sent, it MUST check that a node of the host's member answers.
    package typealias Way = @Sendable (_ call: [UInt8]) async throws -> [UInt8]

    /// A node that keeps fragments.
    package struct Host: Hashable, Sendable {
        /// Its https address.
        package let url: String
        package let member: Identifier

        package init(url: String, member: Identifier) {
            self.url = url
            self.member = member
        }

    }

    package init(
        way: @escaping @Sendable (Host, NodeIdentity, PeerDirectory) throws -> Way
    ) { self.way = way }
}
