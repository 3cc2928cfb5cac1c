package import HTTPTypes
import LedgerCore
import NIOCore

/// The address under which people and applications know this node.
///
/// Their signatures, assertions and proofs name it. The request's `Host` cannot be trusted for
/// this: another server could replay here what was signed for it.
package struct PublicURL: Sendable {
    /// The configured URL, without a trailing slash; `nil` if there is none.
    package let said: String?
    /// Its scheme, host and port, as a browser sends them in `Origin`.
    package let webOrigin: String?
    /// Its path.
    package let path: PublicPath
    /// The host on which the operator lets the node listen.
    package let host: String

    package init(said: String?, host: String) {
        let url = said.flatMap(HTTPURL.init(base:))
        self.said = said
        webOrigin = url?.origin
        path = PublicPath(prefix: url?.path ?? "")
        self.host = host
    }

    /// The configured URL or, without one, the request's origin if that is a loopback address.
    package func base(_ head: HTTPRequest) -> String? {
        if let said { return said }
        guard let authority = head.authority, Origin.isAuthority(authority),
            Self.loopbackPort(authority[...]) != nil
        else { return nil }
        return Origin.url(head)
    }

    /// Scheme, host and port under which a request came.
    ///
    /// Uses https if the configured URL does, since not every TLS proxy reports it. Otherwise links
    /// would make applications and browsers send tokens and cookies in the clear.
    func seen(_ head: HTTPRequest) -> String {
        let url = Origin.url(head)
        guard let webOrigin else { return url }
        let secure = "https\(url.dropFirst("http".count))".lowercased()
        return secure == webOrigin ? secure : url
    }

    /// The base of the links in a response: the configured one, whatever `Host` a
    /// proxy sends. But a container's published loopback port is of no use to other containers.
    func origin(_ head: HTTPRequest) -> String {
        guard let said, !said.hasPrefix("http://") || Self.isLoopback(head) else {
            return Origin.url(head)
        }
        return said
    }

    /// Whether a request names a loopback host.
    static func isLoopback(_ head: HTTPRequest) -> Bool {
        head.authority.flatMap { loopbackPort($0[...]) } != nil
    }

    /// Whether a request that was signed for a host and port was signed for this node.
    ///
    /// - Parameter local: the connection's local address, which is accepted without configuration.
    func isOwn(_ authority: String, at local: SocketAddress?) -> Bool {
        let authority = authority.lowercased()
        if let said, [said, said + ":443"].contains("https://\(authority)") { return true }
        // A container's port, published on its host's loopback under any of that one's names.
        if let said, said.hasPrefix("http://"), let port = Self.loopbackPort(authority[...]),
            port == Self.loopbackPort(said.dropFirst("http://".count))
        {
            return true
        }
        guard let port = local?.port, var address = local?.ipAddress else { return false }
        // A dual-stack listener reports IPv4 addresses as IPv4-mapped IPv6 ones.
        if address.hasPrefix("::ffff:") { address.removeFirst("::ffff:".count) }
        var name = authority
        if name.hasSuffix(":\(port)") {
            name.removeLast(":\(port)".count)
        } else if port != 80, port != 443 {
            return false
        }
        if name.hasPrefix("["), name.hasSuffix("]") { name = String(name.dropFirst().dropLast()) }
        return name == address || name == host.lowercased()
            || Self.isLoopback(name) && Self.isLoopback(address)
    }

    /// What follows the host in a loopback authority, such as `:8080`; `nil` for any other host.
    package static func loopbackPort(_ authority: Substring) -> Substring? {
        ["localhost", "127.0.0.1", "[::1]"]
            .first { authority == $0 || authority.hasPrefix("\($0):") }
            .map { authority.dropFirst($0.count) }
    }

    /// Whether a name or address leads to the machine on which it is used.
    private static func isLoopback(_ name: String) -> Bool {
        name == "localhost" || name == "::1"
            || name.hasPrefix("127.") && name.allSatisfy { $0 == "." || ("0"..."9").contains($0) }
    }
}
