import Glibc

/// Finds TCP ports on 127.0.0.1 for servers whose address must be known before they start.
package enum LoopbackPorts {
    /// Below Linux's ephemeral range, so that no outgoing connection takes a stopped server's port.
    private static let range = 10_000..<20_000

    /// Distinct ports that are free now.
    package static func free(_ count: Int) throws -> [Int] {
        var ports: [Int] = []
        for port in range.shuffled() where isFree(port) {
            ports.append(port)
            if ports.count == count { return ports }
        }
        throw LocalProcessError(
            "fewer than \(count) ports from \(range.lowerBound) to \(range.upperBound) are free",
            hint: "stop some of the servers on this machine")
    }

    static func isFree(_ port: Int) -> Bool {
        let descriptor = socket(AF_INET, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        defer { close(descriptor) }
        // As servers do: connections of an earlier run may linger in TIME_WAIT.
        var yes: CInt = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout<CInt>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = INADDR_LOOPBACK.bigEndian
        address.sin_port = in_port_t(port).bigEndian
        return withUnsafePointer(to: address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, socklen_t(MemoryLayout<sockaddr_in>.size)) == 0
            }
        }
    }
}
