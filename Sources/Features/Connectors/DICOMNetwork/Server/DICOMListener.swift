package import CairnKit
import Glibc
import ServiceLifecycle

/// Takes DICOM associations, and answers the requests of each in order.
package final class DICOMListener: Service {
    let settings: DICOMSettings
    let node: CairnNode
    let logger: Logger
    let memory = InstanceMemory()
    let commitments: CommitmentReporter
    let prefetchers: [Prefetcher]
    private let unlisted: UnlistedOrders
    private let followers: [RuleFollower]
    private let socket: ListeningSocket
    /// The address of each open connection.
    private let open = Mutex<[String]>([])

    /// Each connection has its own thread.
    private static let connectionsMax = 128
    /// So that one faulty device does not lock out the others.
    static let connectionsPerAddressMax = 32

    /// The port that it listens on.
    package var port: Int { socket.port }

    /// Starts to listen. Connections wait until `run` is called, which must follow.
    package init(_ settings: DICOMSettings, node: CairnNode, logger: Logger) throws {
        self.settings = settings
        self.node = node
        self.logger = logger
        commitments = CommitmentReporter(settings, node)
        unlisted = UnlistedOrders(logger: logger)
        node.services.add(unlisted, as: (any HealthSource).self)
        let links = settings.peers.map {
            PeerLink(title: $0, peer: $1, settings: settings, node: node)
        }
        let forwarders: [any PeerRule] = links.compactMap { [memory] link in
            link.peer.forwarding.map { Forwarder(link, $0, memory) }
        }
        prefetchers = links.compactMap { link in
            link.peer.priorsMax.map { Prefetcher(link, studiesMax: $0) }
        }
        followers = try (forwarders + prefetchers).map(RuleFollower.init)
        socket = try ListeningSocket(host: settings.listen.host, port: settings.listen.port)
        let unknown = UnknownUsers(settings: settings, people: node.people)
        node.services.add(unknown, as: (any HealthSource).self)
        node.services.add(settings, as: (any ReceiverSource).self)
    }

    /// Serves until a graceful shutdown or cancellation, which close the open associations.
    package func run() async throws {
        for path in UnknownUsers(settings: settings, people: node.people).paths {
            logger.warning(
                "a DICOM user is not enrolled, so its requests are refused; see cairn person list",
                metadata: ["setting": "\(path)"])
        }
        logger.notice(
            "listening for DICOM associations",
            metadata: ["port": "\(port)", "title": "\(settings.title)"])
        await cancelWhenGracefulShutdown { [self] in
            await withDiscardingTaskGroup { group in
                group.addTask { await self.commitments.run() }
                group.addTask { await self.unlisted.watch(self.settings, self.node) }
                for follower in followers { group.addTask { await follower.run() } }
                while let (connection, address) = await socket.next() {
                    guard admit(address) else {
                        close(connection)
                        logger.warning(
                            "too many DICOM connections", metadata: ["from": "\(address)"])
                        continue
                    }
                    group.addTask { await self.serve(connection, from: address) }
                }
                await socket.close()
            }
        }
    }

    private func admit(_ address: String) -> Bool {
        open.withLock { open in
            guard open.count < Self.connectionsMax,
                open.count(where: { $0 == address }) < Self.connectionsPerAddressMax
            else { return false }
            open.append(address)
            return true
        }
    }

    private func serve(_ connection: Int32, from address: String) async {
        defer {
            open.withLock { open in _ = open.firstIndex(of: address).map { open.remove(at: $0) } }
        }
        do {
            let settings = settings.current
            try await Association.with(settings) { association in
                let requester = try await association.accept(
                    connection, from: address, settings.serverContext(),
                    nowSeconds: Int(node.records.clock() / 1_000))
                try await RequestLoop(
                    listener: self, association: association, requester: requester
                ).run()
            }
        } catch {
            guard !Task.isCancelled else { return }
            logger.warning(
                "a DICOM association failed",
                metadata: ["from": "\(address)", "why": "\(error.loggedReason)"])
        }
    }
}
