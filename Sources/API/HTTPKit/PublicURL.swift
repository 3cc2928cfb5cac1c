package import HTTPTypes
import NIOCore

/// The address under which people and applications know this node.
///
/// Their signatures, assertions and proofs name it. What a client wrote into its request cannot
/// vouch for it: another server could hand on here what was made for that one.
package struct PublicURL: Sendable {
    /// Scheme, host and port, without a slash at the end; `nil` where nobody has said it.
    package let said: String?
    /// The host on which the operator lets the node listen.
    package let host: String

    package init(said: String?, host: String) {
        self.said = said
        self.host = host
    }

    /// Where nobody has said it, programs on the same machine can sign in all the same.
    package func base(_ head: HTTPRequest) -> String? {
        if let said { return said }
        let near = ["localhost", "127.0.0.1", "[::1]"]
        guard let authority = head.authority, Origin.isAuthority(authority),
            near.contains(where: { authority == $0 || authority.hasPrefix("\($0):") })
        else { return nil }
        return Origin.url(head)
    }

    /// Scheme, host and port under which a request came.
    ///
    /// Not every proxy that ends TLS says so. Without it applications would follow links with their
    /// tokens in the clear, and browsers would send a session's cookie there.
    func seen(_ head: HTTPRequest) -> String {
        let url = Origin.url(head)
        let secure = "https\(url.dropFirst("http".count))".lowercased()
        return secure == said ? secure : url
    }

    /// Whether a request that was signed for a host and port was signed for this node.
    ///
    /// - Parameter local: this end of the request's connection. Who signed for it meant this node,
    ///   so that it takes no configuration.
    func isOwn(_ authority: String, at local: SocketAddress?) -> Bool {
        let authority = authority.lowercased()
        if let said, [said, said + ":443"].contains("https://\(authority)") { return true }
        guard let port = local?.port, var address = local?.ipAddress else { return false }
        // What listens for both families has IPv4 addresses inside of IPv6 ones.
        if address.hasPrefix("::ffff:") { address.removeFirst("::ffff:".count) }
        var name = authority
        if name.hasSuffix(":\(port)") {
            name.removeLast(":\(port)".count)
        } else if port != 80 {
            return false
        }
        if name.hasPrefix("["), name.hasSuffix("]") { name = String(name.dropFirst().dropLast()) }
        return name == address || name == host.lowercased()
            || Self.isLoopback(name) && Self.isLoopback(address)
    }

    /// Whether a name or address leads to the machine on which it is used.
    private static func isLoopback(_ name: String) -> Bool {
        name == "localhost" || name == "::1"
            || name.hasPrefix("127.") && name.allSatisfy { $0 == "." || ("0"..."9").contains($0) }
    }
}
