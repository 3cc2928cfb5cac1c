import Contracts
import FeatureKit
import FoundationEssentials
package import HTTPKit
import HTTPTypes
package import Hummingbird
import LedgerCore
import LedgerRuntime
import NodeSupport
package import PeerAPI

extension NetworkStatusFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        Endpoint(
            .get, "/api/v1/network/status", name: "networkStatus",
            permission: Permissions.operations, documentation: .networkStatus
        ) { try $0.networkStatus($1) },
        Endpoint(
            .get, "/api/v1/network/usage", name: "networkUsage",
            permission: Permissions.operations, documentation: .networkUsage
        ) { try await $0.networkUsage($1) },
    ]

    package static func prepare(_ handlers: Handlers) {
        handlers.metrics.onScrape { [statuses = handlers.node.statuses] registry in
            guard let count = try? statuses.silentCount() else { return }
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

extension Handlers {
    /// One request counts for so long, well within what clients and proxies wait.
    private static let countingTime = Duration.seconds(5)

    fileprivate func networkStatus(_ call: Call) throws -> Response {
        try requireNoQuery(call)
        return try json(try NetworkReport(node))
    }

    fileprivate func networkUsage(_ call: Call) async throws -> Response {
        let parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(["from", "to"])
        let range = try MonthRange(from: parameters.value("from"), to: parameters.value("to"))
        let head = node.engine.head.tip.height
        let tally = try await withTaskExecutorPreference(SerialThread("cairn.usage")) {
            try node.usage.count(through: head, atMost: Handlers.countingTime)
        }
        return try json(UsageReport(tally, head: head, range, try node.peers.members()))
    }

    private func json(_ report: some Encodable) throws -> Response {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        return Response.json([UInt8](try encoder.encode(report)), isFHIR: false)
    }
}
