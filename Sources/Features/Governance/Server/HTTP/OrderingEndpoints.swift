import Contracts
import FHIR
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import LedgerRuntime
import NodeSupport

extension GovernanceFeature {
    static let orderingEndpoints: [Endpoint] = [
        Endpoint(
            .get, "/api/v1/ledger/{channel}/ordering", name: "ordering", permission: .everyone,
            documentation: .one(
                "What orders the channel, and its finality quorum.", APIOperation.json,
                APISchema.object([
                    ("ordering", APISchema.pattern("^(local|etcd)$")), ("since", APISchema.integer),
                    ("endpoints", APISchema.list(APISchema.string)),
                    ("quorum", APISchema.pattern("^(majority|two-thirds)$")),
                    ("required", APISchema.integer), ("members", APISchema.integer),
                ]), problems: [404])
        ) { try $0.ordering($1) },
        // The node connects to addresses that the caller names.
        Endpoint(
            .post, "/api/v1/network/etcd-check", name: "checkEtcd",
            permission: .rolesByOwnKey([.administrator]),
            documentation: APIOperation(
                summary: "Checks that this node can write to an etcd cluster; requires a request "
                    + "signed with the caller's key.",
                body: [
                    (
                        APIOperation.json,
                        APISchema.object([("endpoints", APISchema.list(APISchema.string))])
                    )
                ],
                answers: [(204, [])], problems: [413, 422, 429, 503])
        ) { try await $0.checkEtcd($1) },
    ]
}

extension Handlers {
    /// Nine of the longest endpoints, with room for white space.
    private static let etcdCheckBytesMax = 8 * 1024

    fileprivate func ordering(_ call: Call) throws -> Response {
        try requireChannel(call)
        try requireNoQuery(call)
        let state = node.engine.state.overlay
        let (etcd, quorum) = (try Consensus.etcd(state), try Consensus.quorum(state))
        let members = try node.peers.members().count { $0.until == nil }
        var writer = JSONWriter()
        writer.beginObject()
        writer.member("ordering", etcd == nil ? "local" : "etcd")
        writer.key("since")
        writer.integer(Int(clamping: etcd?.since ?? 0))
        writer.key("endpoints")
        writer.beginArray()
        for endpoint in etcd?.endpoints ?? [] { writer.string(endpoint) }
        writer.endArray()
        writer.member("quorum", quorum.name)
        writer.key("required")
        writer.integer(quorum.required(of: members))
        writer.key("members")
        writer.integer(members)
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    fileprivate func checkEtcd(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let endpoints = try await call.body.collect(limitBytes: Handlers.etcdCheckBytesMax) {
            let list = try? JSONDocument(input: $0).root["endpoints"]
            return list.map { $0.elements.map { $0.string ?? "" } } ?? []
        }
        guard Consensus.areEndpoints(endpoints) else {
            throw NodeError(
                .badRequest,
                "expected 1 to \(Consensus.endpointsMax) different URLs without a path",
                hint: #"send {"endpoints": ["https://HOST:PORT"]}"#)
        }
        let prefix = "/cairn/\(node.identity.genesis.digest)/\(CairnNode.channel)/"
        try await EtcdProbe(settings: node.configuration.etcd, prefix: prefix).check(endpoints)
        return Response.empty(.noContent)
    }
}
