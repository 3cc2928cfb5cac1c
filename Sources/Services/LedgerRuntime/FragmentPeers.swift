package import LedgerCore
package import NodeSupport

/// How this node reaches the peers that store its fragments. The transport (TLS, HTTP) is injected,
/// since this target has no networking.
package struct FragmentPeers: Sendable {
    /// Creates a transport to a node, which connects on first use.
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
