package import CairnKit
import Etcd
import ServiceLifecycle

/// Runs a node with its connections to other nodes. On shutdown it finishes what was accepted.
package struct NodeService: Service {
    package let node: CairnNode
    package let logger: Logger
    /// Connections to the ordering node, made once another node orders.
    private let client: LeaderClients
    /// The addresses that `--partner` names.
    private let partners: [HTTPURL]
    /// Connections to all other nodes.
    private let peers: PeerClients
    /// Reaches witnesses, timestamp authorities, receivers and the mail server.
    private let outside: OutsideClient

    /// - Parameter partners: the addresses that `--partner` names.
    package init(
        _ node: CairnNode, listening: PeerListening, partners: [HTTPURL] = [],
        outside: OutsideClient, logger: Logger
    ) throws {
        self.node = node
        self.logger = logger
        client = try LeaderClients(node, hosts: listening.hosts)
        self.partners = partners
        peers = try PeerClients(node, listening: listening)
        self.outside = outside
    }

    package func run() async throws {
        let features = node.features.all((any ServingFeature.Type).self)
        for feature in features { feature.willServe(node, logger) }
        if node.lostVersions > 0 {
            logger.warning(
                "records are lost and missing from searches; cairn verify lists them",
                metadata: ["versions": "\(node.lostVersions)"])
        }
        FailureLog.attempt("reading the status of the search index") {
            guard try !node.records.index.hasAllMarks else { return }
            logger.warning(
                """
                the search index is from an earlier version: encounters grant other members no \
                access, and emergency sets lack advance directives
                """,
                metadata: ["hint": "this ends with reindexing; see GET /fhir/$reindex"])
        }
        if !node.configuration.etcd.endpoints.isEmpty, !node.consortium.isOrdering, !node.follows {
            logger.warning(
                "--etcd has no effect until the members vote for it",
                metadata: ["hint": "cairn network ordering etcd --endpoints URL,…"])
        }
        let dialer = peers.dialer
        node.consortium.connect(dialer)
        do {
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask { await peers.run(partners: partners) }
                group.addTask { await Memory.releaseRegularly() }
                group.addTask { await StatusWatch(node: node, logger: logger).run() }
                group.addTask { await node.awaitUnknownMembers() }
                for feature in features { group.addTask { await feature.serve(node, logger) } }
                // The handler also runs when the group cancels this service because the gateway
                // failed.
                try await withTaskCancellationOrGracefulShutdownHandler {
                    try await node.run(
                        PeerWiring.transport(client), outside: OutsideTransport(outside),
                        dialer: dialer)
                } onCancelOrGracefulShutdown: {
                    node.stop()
                }
                group.cancelAll()
            }
        } catch {
            await shutdown()
            throw error
        }
        await shutdown()
    }

    private func shutdown() async {
        await client.shutdown()
        await peers.shutdown()
        await outside.shutdown()
    }
}
