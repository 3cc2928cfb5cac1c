package import NIOCore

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
