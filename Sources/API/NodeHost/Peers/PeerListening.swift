package import CairnKit
import FoundationEssentials

/// The listener for other nodes, as `--peer-listen` and `--peer-url` describe it.
package final class PeerListening: Sendable {
    /// Where it listens; `nil` where it does not.
    package let listen: ListenAddress?
    private let url: HTTPURL?
    private let port = Mutex<Int?>(nil)

    /// How long an invitation waits for the listener at the start.
    private static let waitMs = 5_000

    /// - Throws: `CommandFailure` with status 2.
    package init(listen: String?, url: String?) throws {
        guard let listen else {
            guard url == nil else {
                throw CommandFailure.usage(
                    "--peer-url requires --peer-listen", hint: "add --peer-listen HOST:PORT")
            }
            self.listen = nil
            self.url = nil
            return
        }
        guard let address = ListenAddress(listen) else {
            throw CommandFailure.usage(
                "\(listen) is not a valid HOST:PORT", hint: "for example --peer-listen 0.0.0.0:9443"
            )
        }
        self.listen = address
        self.url = try url.map {
            guard let address = HTTPURL(base: $0), address.isSecure else {
                throw CommandFailure.usage(
                    "\($0) is not a valid https URL", hint: "write it as https://host:port")
            }
            return address
        }
    }

    /// The host names for the node's certificate.
    package var hosts: [String] {
        var hosts = listen.map { [$0.host] } ?? []
        if let host = url?.host, !host.contains(":"), !hosts.contains(host) { hosts.append(host) }
        return hosts
    }

    /// The listener; `nil` where none was asked for.
    package func server(_ node: CairnNode, _ logger: Logger) throws -> PeerServer? {
        guard let listen else { return nil }
        let certificates = try PeerWiring.certificates(node.identity, hosts: hosts)
        return PeerServer(
            node: node, host: listen.host, port: listen.port, certificates: certificates,
            logger: logger, clock: WallClock.nowMs,
            onReady: { [self] port in self.port.withLock { $0 = port } })
    }

    /// Where other members' nodes reach this one; `nil` where they do not.
    package func address() async -> String? {
        guard let listen else { return nil }
        let end = ContinuousClock.now + .milliseconds(PeerListening.waitMs)
        while ContinuousClock.now < end, !Task.isCancelled {
            if let port = port.withLock({ $0 }) {
                return url?.description ?? "https://\(listen.localHost):\(port)"
            }
            try? await Task.sleep(for: .milliseconds(10))
        }
        return nil
    }
}
