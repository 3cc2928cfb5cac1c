import FHIR
package import LedgerCore

/// A ledger's ordering service and finality quorum, as reported by a node.
package struct OrderingRules: Sendable {
    /// The etcd cluster; empty while the founder's node orders.
    package let endpoints: [String]
    /// The first block that is ordered this way.
    package let since: UInt64
    package let quorum: WireFinalityQuorum
    /// How many members there are.
    package let members: Int
}

extension CairnHTTPClient {
    /// Fetches the channel's ordering service and finality quorum.
    package func ordering(channel: String) async throws -> OrderingRules {
        let root = try await ledger(channel, "ordering")
        guard let endpoints = root["endpoints"],
            let since = root["since"]?.numberText.flatMap({ UInt64($0) }),
            let quorum = root["quorum"]?.string.flatMap(WireFinalityQuorum.init(name:)),
            let members = root["members"]?.numberText.flatMap({ UInt32($0) })
        else { throw ClientError.unexpected(what: "the description of the ordering is malformed") }
        return OrderingRules(
            endpoints: endpoints.elements.compactMap(\.string), since: since, quorum: quorum,
            members: Int(members))
    }

    /// Throws unless the node can use an etcd cluster with its own certificates.
    package func checkEtcd(_ endpoints: [String]) async throws {
        let body = JSONObject(["endpoints": JSONValue.keeping(endpoints)])
        _ = try await post(json: body.bytes, to: "/api/v1/network/etcd-check")
    }
}
