package import HTTPTypes
package import NIOCore

/// The proxies whose `X-Forwarded-For` is believed. A node without this service believes none.
package struct TrustedProxies: Sendable {
    private static let header = HTTPField.Name.own("X-Forwarded-For")

    private let contains: @Sendable (String) -> Bool

    /// - Parameter contains: whether an IP address is a trusted proxy's.
    package init(_ contains: @escaping @Sendable (String) -> Bool) { self.contains = contains }

    /// The client's IP address: the nearest hop that is not a trusted proxy. Entries to its left
    /// are the client's own claims.
    package func client(_ head: HTTPRequest, at remote: SocketAddress?) -> String {
        var client = ""
        // An accepted connection's address is formatted already.
        if case .v4(let address) = remote { client = address.host }
        if client.isEmpty { client = remote?.ipAddress ?? "" }
        guard let hops = head.headerFields.value(Self.header) else { return client }
        for hop in hops.split(separator: ",").reversed() {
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
