package import NIOCore

/// A webhook URL: `https://host[:port]/path?query`.
package struct NoticeAddress: Hashable, Sendable {
    package let isSecure: Bool
    /// A name or an address, in lower case; an IPv6 one without its brackets.
    package let host: String
    package let port: Int
    /// The `Host` header: the host, and the port unless it is the default.
    package let authority: String
    package let path: String
    package let query: String?

    /// Parses a URL; `nil` if it is invalid or ambiguous.
    package init?(_ text: String) {
        let schemes = [("https://", true, 443), ("http://", false, 80)]
        guard let (start, isSecure, usual) = schemes.first(where: { text.hasPrefix($0.0) }),
            text.utf8.allSatisfy({ (0x21...0x7e).contains($0) && $0 != 0x23 && $0 != 0x5c })
        else { return nil }
        let rest = text.dropFirst(start.count)
        let end = rest.firstIndex { $0 == "/" || $0 == "?" } ?? rest.endIndex
        let authority = rest[..<end].lowercased()
        var host = authority
        var port = usual
        let bracket = host.lastIndex(of: "]")
        if let colon = host.lastIndex(of: ":"), bracket.map({ $0 < colon }) ?? true {
            guard let number = Int(host[host.index(after: colon)...]), (1...65_535).contains(number)
            else { return nil }
            port = number
            host = String(host[..<colon])
        }
        if host.hasPrefix("["), host.hasSuffix("]") {
            host = String(host.dropFirst().dropLast())
            guard host.contains(":") else { return nil }
        } else {
            guard !host.isEmpty,
                host.utf8.allSatisfy({
                    (0x61...0x7a).contains($0) || (0x30...0x39).contains($0) || $0 == 0x2d
                        || $0 == 0x2e
                })
            else { return nil }
        }
        let whole = rest[end...]
        let mark = whole.firstIndex(of: "?") ?? whole.endIndex
        self.isSecure = isSecure
        self.host = host
        self.port = port
        let shown = host.contains(":") ? "[\(host)]" : host
        self.authority = port == usual ? shown : "\(shown):\(port)"
        path = whole[..<mark].isEmpty ? "/" : String(whole[..<mark])
        query = mark == whole.endIndex ? nil : String(whole[whole.index(after: mark)...])
    }

    /// The normalised URL.
    package var url: String {
        "\(isSecure ? "https" : "http")://\(authority)\(path)" + (query.map { "?\($0)" } ?? "")
    }

    /// HOST:PORT, as written in the operator's allowlist.
    package var hostAndPort: String { host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)" }
}

/// Tells public IP addresses from loopback, private and other special ones, to prevent SSRF.
package enum OutsideAddress {
    /// Non-public IPv4 networks (IANA special-purpose address registry).
    private static let special4: [(UInt32, Int)] = [
        (0x0000_0000, 8), (0x0a00_0000, 8), (0x6440_0000, 10), (0x7f00_0000, 8),
        (0xa9fe_0000, 16), (0xac10_0000, 12), (0xc000_0000, 24), (0xc000_0200, 24),
        (0xc058_6300, 24), (0xc0a8_0000, 16), (0xc612_0000, 15), (0xc633_6400, 24),
        (0xcb00_7100, 24), (0xe000_0000, 3),
    ]
    /// Public IPv6 addresses are in 2000::/3, except these tunnel and documentation ranges.
    private static let special6: [(UInt32, Int)] = [
        (0x2001_0000, 23), (0x2001_0db8, 32), (0x2002_0000, 16), (0x3fff_0000, 20),
    ]

    /// Whether an address is a public one.
    package static func isPublic(_ address: SocketAddress) -> Bool {
        switch address {
        case .v4(let address):
            let bits = start(of: address.address, at: 4)
            return !special4.contains { isSame(bits, $0) }
        case .v6(let address):
            let bits = start(of: address.address, at: 8)
            return bits >> 29 == 1 && !special6.contains { isSame(bits, $0) }
        case .unixDomainSocket: return false
        }
    }

    /// The first four bytes of the IP address at offset `place` of a `sockaddr`.
    private static func start<Address>(of address: Address, at place: Int) -> UInt32 {
        withUnsafeBytes(of: address) {
            UInt32(bigEndian: $0.loadUnaligned(fromByteOffset: place, as: UInt32.self))
        }
    }

    private static func isSame(_ bits: UInt32, _ network: (start: UInt32, length: Int)) -> Bool {
        (bits ^ network.start) >> UInt32(32 - network.length) == 0
    }
}
