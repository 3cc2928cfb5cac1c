import CairnKit
import EtcdOrdering
import Glibc
import ServiceLifecycle
import Setup

/// Says on stdout that the server is ready, and to a newcomer what to do with it.
struct ReadyLine: Service {
    private let node: CairnNode
    private let address: ListenAddress
    private let scheme: String
    private let publicURL: String?
    private let ports = AsyncStream.makeStream(of: Int.self)
    /// Those of the gateway, which is made after this.
    var handlers: Handlers?
    /// Whether the member was admitted during this start.
    var hasJoined = false

    init(node: CairnNode, address: ListenAddress, scheme: String, publicURL: String?) {
        self.node = node
        self.address = address
        self.scheme = scheme
        self.publicURL = publicURL
    }

    /// Requests are taken at this port.
    func port(_ port: Int) { ports.continuation.yield(port) }

    /// Ends with the server.
    func run() async throws {
        await cancelWhenGracefulShutdown {
            for await port in ports.stream {
                await node.waitForAdmission()
                await waitForEtcd()
                guard !Task.isCancelled else { return }
                Output.line("ready \(scheme)://\(address.urlHost):\(port)")
                if node.isNew { welcome(port) }
                if node.isNew || hasJoined || node.engine.head.tip.height == 0 {
                    offerChecklist(port)
                }
            }
        }
    }

    /// The first write should not find the node still connecting; reads do not wait for long.
    private func waitForEtcd() async {
        let end = ContinuousClock.now + .seconds(3)
        while node.consortium.status?.isConnected == false, .now < end, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(20))
        }
    }

    /// Whoever reads the link becomes the administrator, so only a terminal gets it.
    private func offerChecklist(_ port: Int) {
        // Browsers create no passkey for an IP address.
        let host = ["127.0.0.1", "::1"].contains(address.host) ? "localhost" : address.localHost
        let server = publicURL ?? "\(scheme)://\(host):\(port)"
        let command = SetupFeature.linkCommand(server, node.configuration.directory)
        guard isatty(STDERR_FILENO) == 1 else {
            return Output.error(
                "To set up your organisation, run this for a login link:\n\n\(command)\n\n")
        }
        guard let handlers,
            let path = FailureLog.attempt(
                "making the setup link", { try SetupFeature.logInPath(handlers) })
        else { return }
        Output.error(
            """
            To set up your organisation, open this link within ten minutes:

            \(server)\(path)


            """)
        // The vote may have taken days, and nobody need be watching when it ends.
        if hasJoined { Output.error("After that, this prints a new one:\n\n\(command)\n\n") }
    }

    private func welcome(_ port: Int) {
        let directory = node.configuration.directory
        let server = publicURL ?? "\(scheme)://\(address.localHost):\(port)"
        let cairn = CommandLine.arguments[0]
        Output.error(
            """

            A new one-member network is running, with its data in \(directory.path).
            In another terminal, try:

              export CAIRN_SERVER=\(server) CAIRN_WALLET=\(directory.administratorWallet)
              \(cairn) load FILE          # FHIR, or any other file; docs/example has some
              \(cairn) search Patient
              \(cairn) link               # a log-in link for the browser
              echo "Authorization: Bearer $(\(cairn) token)" | curl -H @- \(server)/fhir/Patient

            Ctrl-C stops it; the next start uses the same data.


            """)
    }
}
