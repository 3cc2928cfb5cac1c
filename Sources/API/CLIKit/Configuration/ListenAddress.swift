/// HOST:PORT, with `[…]` around an IPv6 address.
package struct ListenAddress: Sendable, Equatable {
    package let host: String
    package let port: Int

    package init?(_ text: String) {
        guard let colon = text.lastIndex(of: ":"),
            let port = Int(text[text.index(after: colon)...]), (0...65_535).contains(port)
        else { return nil }
        var host = String(text[..<colon])
        if host.hasPrefix("["), host.hasSuffix("]") { host = String(host.dropFirst().dropLast()) }
        guard !host.isEmpty, text.utf8.allSatisfy({ (0x21...0x7e).contains($0) }) else {
            return nil
        }
        self.host = host
        self.port = port
    }

    /// The host as it is written in a URL.
    package var urlHost: String { host.contains(":") ? "[\(host)]" : host }

    /// The host that a client on this machine connects to: `localhost` for a wildcard address.
    package var localHost: String { host == "0.0.0.0" || host == "::" ? "localhost" : urlHost }

    /// Whether only this machine reaches it. A name such as 127.example.org may be anywhere.
    package var isLoopback: Bool {
        host == "localhost" || host == "::1"
            || host.hasPrefix("127.") && !host.contains(where: \.isLetter)
    }
}
