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
    /// Where people and applications reach this node, without a slash at the end; `nil` where
    /// nobody has said it.
    package var publicURL: String?
    /// The way to the service where staff have their accounts; `nil` where nothing goes out.
    package var outside: OutsideTransport?
    /// After so long without use the console's sessions end; `nil` for as long as is usual.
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
