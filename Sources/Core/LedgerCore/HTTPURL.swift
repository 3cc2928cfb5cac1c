/// An absolute `http` or `https` URL without user information or fragment.
///
/// It accepts only what every parser reads alike, since its host decides where data is sent.
package struct HTTPURL: Hashable, Sendable, CustomStringConvertible {
    /// Whether the scheme is `https`.
    package let isSecure: Bool
    /// A name or an IP address, in lower case. An IPv6 address has no brackets.
    package let host: String
    /// The given port, or the scheme's default.
    package let port: Int
    /// Empty, or starting with a slash.
    package private(set) var path: String
    /// Without the question mark.
    package let query: String?

    /// Parses a URL of printable ASCII; `nil` if it is invalid or ambiguous.
    package init?(_ text: String) {
        isSecure = text.hasPrefix("https://")
        let forbidden = [UInt8(ascii: "#"), UInt8(ascii: "\\")]
        guard isSecure || text.hasPrefix("http://"),
            text.utf8.allSatisfy({ (0x21...0x7e).contains($0) && !forbidden.contains($0) })
        else { return nil }
        let rest = text.dropFirst((isSecure ? "https://" : "http://").count)
        let authority = rest.prefix { $0 != "/" && $0 != "?" }
        guard let (host, port) = Self.split(authority.lowercased()) else { return nil }
        self.host = host
        self.port = port ?? (isSecure ? 443 : 80)
        let target = rest[authority.endIndex...]
            .split(separator: "?", maxSplits: 1, omittingEmptySubsequences: false)
        path = String(target[0])
        query = target.count == 2 ? String(target[1]) : nil
    }

    /// Parses a server's address, to which paths are appended. It must have no query, and loses its
    /// trailing slashes.
    package init?(base text: String) {
        self.init(text)
        guard query == nil else { return nil }
        while path.hasSuffix("/") { path.removeLast() }
    }

    private static func split(_ authority: String) -> (host: String, port: Int?)? {
        var host = authority[...]
        var port: Int?
        if !host.hasSuffix("]"), let colon = host.lastIndex(of: ":") {
            let digits = host[colon...].dropFirst()
            port = UInt16(digits).map(Int.init)
            guard digits.isEmpty || port ?? 0 > 0, !digits.hasPrefix("+") else { return nil }
            host = host[..<colon]
        }
        let isIPv6 = host.hasPrefix("[") && host.hasSuffix("]") && host.contains(":")
        if isIPv6 { host = host.dropFirst().dropLast() }
        // An IPv6 address may end with its zone, which is an interface's name such as `br-0`.
        let signs = isIPv6 ? (host.contains("%") ? ":.%-_~" : ":.") : "-._~"
        guard !host.isEmpty, host.allSatisfy({ $0.isLetter || $0.isNumber || signs.contains($0) })
        else { return nil }
        return (String(host), port)
    }

    /// The host as a URL writes it: an IPv6 address in brackets.
    package var bracketedHost: String { host.contains(":") ? "[\(host)]" : host }

    /// HOST:PORT, also with a default port.
    package var hostAndPort: String { "\(bracketedHost):\(port)" }

    /// The `Host` header: the host, and the port unless it is the default.
    package var authority: String { port == (isSecure ? 443 : 80) ? bracketedHost : hostAndPort }

    /// Scheme and authority, as browsers write them in `Origin` (RFC 6454 section 6.2).
    package var origin: String { (isSecure ? "https://" : "http://") + authority }

    /// The normalised URL.
    package var description: String { origin + path + (query.map { "?" + $0 } ?? "") }
}
