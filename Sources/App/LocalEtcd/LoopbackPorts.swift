import Glibc
import Synchronization

/// Finds TCP ports on 127.0.0.1 for servers whose address must be known before they start.
package enum LoopbackPorts {
    /// Below Linux's ephemeral range, so that no outgoing connection takes a stopped server's port.
    package static let usual = 10_000..<20_000

    /// A port stays its server's while that is starting or stopped.
    private static let given = Mutex<Set<Int>>([])

    /// The first of some consecutive ports that are free now, and that this process has not been
    /// given before.
    package static func reserve(_ count: Int = 1, in range: Range<Int> = usual) throws -> Int {
        try given.withLock { given in
            for first in range.dropLast(count - 1).shuffled() {
                let ports = first..<first + count
                guard given.isDisjoint(with: ports), ports.allSatisfy(isFree) else { continue }
                given.formUnion(ports)
                return first
            }
            throw LocalProcessError(
                "too few ports from \(range.lowerBound) to \(range.upperBound) are free",
                hint: "stop some of the servers on this machine")
        }
    }

    /// Distinct ports, as `reserve` gives them.
    package static func free(_ count: Int) throws -> [Int] {
        try (0..<count).map { _ in try reserve() }
    }

    /// Whether a server could listen on a port now.
    package static func isFree(_ port: Int) -> Bool {
        let descriptor = socket(AF_INET, CInt(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        defer { close(descriptor) }
        // As servers do: connections of an earlier run may linger in TIME_WAIT.
        var yes: CInt = 1
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout<CInt>.size))
        return withAddress(port) { bind(descriptor, $0, $1) } == 0
    }

    /// Makes a socket call with the address of a port.
    static func withAddress(_ port: Int, _ call: (UnsafePointer<sockaddr>, socklen_t) -> CInt)
        -> CInt
    {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = INADDR_LOOPBACK.bigEndian
        address.sin_port = in_port_t(port).bigEndian
        return withUnsafePointer(to: address) {
            $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                call($0, socklen_t(MemoryLayout<sockaddr_in>.size))
            }
        }
    }
}
