package import CairnKit
import FoundationEssentials

/// The listener for other nodes, as `--peer-listen` and `--peer-url` describe it.
///
/// Without them it takes a free port on loopback, to which only the node's own tunnels lead.
package final class PeerListening: Sendable {
    /// Where it listens; `nil` where it does not.
    package let listen: ListenAddress?
    private let url: HTTPURL?
    private let port = Watched<Int?>(nil)

    /// How long an invitation waits for the listener at the start.
    private static let startTime = Duration.seconds(5)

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

    /// The listener.
    package func server(_ node: CairnNode, _ logger: Logger) throws -> PeerServer {
        let certificates = try PeerWiring.certificates(node.identity, hosts: hosts)
        return PeerServer(
            node: node, host: listen?.host ?? Tunnels.loopback, port: listen?.port ?? 0,
            certificates: certificates, logger: logger, clock: WallClock.nowMs
        ) { [self] port in
            if listen != nil { logger.info("listening for peers", metadata: ["port": "\(port)"]) }
            self.port.change { $0 = port }
        }
    }

    /// Where other members' nodes reach this one; `nil` where they do not.
    package func address() async -> String? {
        guard listen != nil, let local = await localAddress() else { return nil }
        return url?.description ?? "\(local)"
    }

    /// Where this node reaches its own listener.
    func localAddress() async -> HTTPURL? {
        await port.wait(atMost: Self.startTime) { $0 == nil }
        return port.withLock { $0 }.flatMap {
            HTTPURL(base: "https://\(listen?.localHost ?? Tunnels.loopback):\($0)")
        }
    }
}
