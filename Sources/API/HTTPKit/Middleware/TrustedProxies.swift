package import HTTPTypes
package import NIOCore

/// The proxies whose `X-Forwarded-For` is believed. Add it to a node's services to configure them.
package struct TrustedProxies: Sendable {
    private static let header = HTTPField.Name.own("X-Forwarded-For")

    /// Trusts one proxy on the node's own machine. A loopback connection to that proxy may come
    /// from a tunnel's client, so no further hop is trusted.
    package static let loopback = TrustedProxies(hopsMax: 1) {
        $0 == "::1" || $0.hasPrefix("127.") || $0.hasPrefix("::ffff:127.")
    }

    private let contains: @Sendable (String) -> Bool
    private let hopsMax: Int

    /// - Parameter contains: whether an IP address is a trusted proxy's.
    package init(hopsMax: Int = .max, _ contains: @escaping @Sendable (String) -> Bool) {
        self.hopsMax = hopsMax
        self.contains = contains
    }

    /// The client's IP address: the nearest hop that is not a trusted proxy. Entries to its left
    /// are the client's own claims.
    package func client(_ head: HTTPRequest, at remote: SocketAddress?) -> String {
        var client = ""
        // An accepted connection's address is formatted already.
        if case .v4(let address) = remote { client = address.host }
        if client.isEmpty { client = remote?.ipAddress ?? "" }
        guard let hops = head.headerFields.value(Self.header) else { return client }
        for hop in hops.split(separator: ",").reversed().prefix(hopsMax) {
            guard contains(client), let address = Self.address(hop) else { break }
            client = address
        }
        return client
    }

    /// An entry's address, without the port that some load balancers add.
    private static func address(_ entry: Substring) -> String? {
        var text = Origin.trimmed(entry)
        if text.hasPrefix("[") {
            text = String(text.dropFirst().prefix { $0 != "]" })
        } else if text.utf8.count(where: { $0 == UInt8(ascii: ":") }) == 1 {
            text = String(text.prefix { $0 != ":" })
        }
        return (try? SocketAddress(ipAddress: text, port: 0)) == nil ? nil : text
    }
}
