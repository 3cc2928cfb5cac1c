import CairnKit

extension GovernanceFeature {
    static let orderingEndpoints: [Endpoint] =
        [
            .json(
                Route<NoBody, OrderingRules>(.get, "/api/v1/ledger/{channel}/ordering"),
                name: "ordering", permission: .everyone,
                summary: "What orders the channel, and who makes its blocks final.", problems: [404]
            ) { try OrderingHandler($0).ordering() },
            // The node connects to addresses that the caller names.
            .json(
                Route<EtcdCluster, NoBody>(.post, "/api/v1/network/etcd-check"), name: "checkEtcd",
                permission: .rolesByOwnKey([.administrator]),
                summary: "Checks that this node can write to an etcd cluster; requires a request "
                    + "signed with the caller's key.",
                status: .noContent, problems: [422, 429, 503],
                bodyBytesMax: EtcdCluster.bytesMax, ignoring: .unknownFields
            ) { try await OrderingHandler($0).check($1.endpoints) },
        ] + replacementEndpoints
}

private struct OrderingRules: Codable, APIDescribed {
    static let fieldDescriptions = [
        "ordering": "local or etcd.", "quorum": "majority or two-thirds.",
        "orderer": "The member whose node orders, unless etcd does.",
        "validators": "The ids of the members whose cosignatures count.",
        "required": "How many of the validators must cosign.",
    ]

    let ordering, quorum: String
    let since: UInt64
    let endpoints: [String]
    let orderer: String?
    let validators: [String]
    let required, members: Int
}

private struct EtcdCluster: Codable {
    /// Nine of the longest endpoints, with room for white space.
    static let bytesMax = 8 * 1024

    let endpoints: [String]
}

private struct OrderingHandler: RouteHandler {
    let context: RouteContext

    func ordering() throws -> OrderingRules {
        let ledger = try ledger
        let state = ledger.engine.state.overlay
        let etcd = try Consensus.etcd(state)
        let rule = try ledger.finality.rule()
        let members = try ledger.peers.members().count { $0.until == nil }
        let orderer = try ledger.engine.leader.flatMap(ledger.peers.node)?.member
        return OrderingRules(
            ordering: etcd == nil ? "local" : "etcd", quorum: rule.quorum.name,
            since: etcd?.since ?? ledger.engine.replacement?.since ?? 0,
            endpoints: etcd?.endpoints ?? [], orderer: etcd == nil ? orderer?.description : nil,
            validators: rule.validators.map(\.description), required: rule.required,
            members: members)
    }

    func check(_ endpoints: [String]) async throws -> NoBody {
        guard Consensus.areEndpoints(endpoints) else {
            throw NodeError(
                .badRequest,
                "expected 1 to \(Consensus.endpointsMax) different URLs without a path",
                hint: #"send {"endpoints": ["https://HOST:PORT"]}"#)
        }
        let prefix = "/cairn/\(node.identity.genesis.digest)/\(CairnNode.channel)/"
        try await EtcdProbe(settings: node.configuration.etcd, prefix: prefix).check(endpoints)
        return NoBody()
    }
}
