package import NodeSupport

/// Where a gateway listens and what it says about itself.
package struct GatewayConfiguration: Sendable {
    package var host: String
    /// 0 lets the system choose; `onReady` says which.
    package var port: Int
    /// The software's version, for discovery and the CapabilityStatement.
    package var version: String
    /// Where other members' nodes reach this one; `nil` where they do not.
    package var peerURL: @Sendable () async -> String?
    /// The node's public URL, without a trailing slash; `nil` if it is not configured.
    package var publicURL: String?
    /// Reaches the single sign-on provider; `nil` if the node makes no outbound requests.
    package var outside: OutsideTransport?
    /// The idle timeout of console sessions; `nil` for the default.
    package var idleMinutes: Int?

    package init(
        host: String = "127.0.0.1", port: Int = 8080, version: String,
        peerURL: @escaping @Sendable () async -> String? = { nil }, publicURL: String? = nil,
        outside: OutsideTransport? = nil, idleMinutes: Int? = nil
    ) {
        self.host = host
        self.port = port
        self.version = version
        self.peerURL = peerURL
        self.publicURL = publicURL
        self.outside = outside
        self.idleMinutes = idleMinutes
    }
}
