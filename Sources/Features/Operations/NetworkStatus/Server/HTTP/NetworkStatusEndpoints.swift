package import CairnKit

extension NetworkStatusFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        .json(
            Route<NoBody, NetworkReport>(.get, "/api/v1/network/status"), name: "networkStatus",
            permission: Permissions.operations,
            summary: "Ordering health, finality, a test of the route to each node, and its last "
                + "report of lag, CPU, memory and storage."
        ) { context in
            try await context.node.consortium.peers.testRoutes()
            return try NetworkReport(context.node)
        },
        .json(
            Route<NoBody, UsageReport>(.get, "/api/v1/network/usage"), name: "networkUsage",
            permission: Permissions.operations,
            summary: "Accepted transactions and their bytes per member and month. Repeat the "
                + "request while `complete` is false. Blocks before `firstBlock` are not counted.",
            query: [
                .init(name: "from", summary: "The first month.", schema: month),
                .init(name: "to", summary: "The last month.", schema: month),
            ], problems: [507]
        ) { try await usage($0.parameters, $0.node) },
    ]

    private static let month = APISchema.pattern("^[0-9]{4}-(0[1-9]|1[0-2])$")
    /// One request counts for so long, well within what clients and proxies wait.
    private static let countingTime = Duration.seconds(5)

    private static func usage(_ parameters: FHIRParameters, _ node: CairnNode) async throws
        -> UsageReport
    {
        let range = try MonthRange(from: parameters.value("from"), to: parameters.value("to"))
        let head = node.engine.head.tip.height
        let tally = try await withTaskExecutorPreference(SerialThread("cairn.usage")) {
            try node.usage.count(through: head, atMost: countingTime)
        }
        return UsageReport(tally, head: head, range, try node.peers.members())
    }

    package static func prepare(_ handlers: Handlers) {
        handlers.metrics.onScrape { [statuses = handlers.node.statuses] registry in
            let count = FailureLog.attempt("counting silent nodes") { try statuses.silentCount() }
            guard let count else { return }
            registry.gauge("cairn_peers_silent").set(Double(count))
        }
    }
}

extension NetworkStatusFeature: PeerEndpointProvider {
    package static func answer(_ call: PeerCall, _ responder: PeerResponder) async throws
        -> Response?
    {
        guard call.posts(to: "status") else { return nil }
        let node = responder.node
        return try await responder.exchange(call, limitBytes: StatusMessage.bytesMax) {
            try node.statuses.answer($0, from: $1.id, node.consortium)
        }
    }
}
