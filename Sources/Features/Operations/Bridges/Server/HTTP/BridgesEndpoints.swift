package import CairnKit

extension BridgesFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        .json(
            BridgeRoutes.list, name: "bridges", permission: Permissions.operations,
            summary: "The bridges to other networks."
        ) { try BridgeList($0.handlers.node.services[BridgeRelay.self]) },
        .json(
            BridgeRoutes.relay, name: "bridgeRelay", permission: .open,
            summary: "Exchanges proofs of messages and receipts with a bridged network.",
            problems: [403, 404, 409, 503], bodyBytesMax: WireLimit.intentBytes
        ) { try await $0.handlers.node.services[BridgeRelay.self].answer($1) },
        .json(
            BridgeRoutes.call, name: "bridgeCall", permission: .open,
            summary: "Answers a signed, encrypted call from a member of a bridged network.",
            problems: [403, 404, 409, 503], bodyBytesMax: BridgeRoutes.bodyBytesMax
        ) { try await $0.handlers.node.bridgeCalls.answer($1) },
    ]
}
