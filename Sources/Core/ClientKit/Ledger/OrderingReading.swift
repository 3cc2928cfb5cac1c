import FHIR
package import Identity
package import LedgerCore

/// A ledger's ordering service and finality quorum, as reported by a node.
package struct OrderingRules: Sendable {
    /// The etcd cluster; empty while a member's node orders.
    package let endpoints: [String]
    /// The first block that is ordered this way.
    package let since: UInt64
    package let quorum: WireFinalityQuorum
    /// How many members there are.
    package let members: Int
    /// The member whose node orders; `nil` if etcd does, or the node's release does not say.
    package let orderer: Identifier?
    /// Whose cosignatures count; empty if the node's release counts all members'.
    package let validators: [Identifier]

    /// How many members validate.
    package var validatorCount: Int { validators.isEmpty ? members : validators.count }
}

/// What a node knows while its orderer is unreachable.
package struct OrdererOutageStatus: Sendable {
    /// A proposal to replace the orderer.
    package struct Proposal: Sendable {
        package let transaction: UnverifiedTransaction
        /// The name of the member whose node would order.
        package let successor: String
        package let approvedBy: [String]
    }

    /// Whether another node orders, and this one cannot reach it.
    package let isOutage: Bool
    package let node: Identifier
    /// Where it listens for peers, if it does.
    package let url: String?
    /// Its newest block.
    package let height: UInt64
    package let block: Digest
    package let proposals: [Proposal]

    fileprivate init(_ response: ClientResponse) throws {
        let malformed = ClientError.unexpected(what: "the description of the outage is malformed")
        guard let root = response.json, let isOutage = root["isOutage"]?.bool,
            let node = root["node"]?.string.flatMap(Identifier.init(hex:)),
            let height = root["height"]?.numberText.flatMap({ UInt64($0) }),
            let block = root["block"]?.string.flatMap(Digest.init(hex:))
        else { throw malformed }
        self.isOutage = isOutage
        self.node = node
        self.height = height
        self.block = block
        url = root["url"]?.string
        proposals = try (root["proposals"]?.elements.map { $0 } ?? []).map { proposal in
            guard let bytes = proposal["transaction"]?.string.flatMap({ Base64.decode($0) }) else {
                throw malformed
            }
            return Proposal(
                transaction: try UnverifiedTransaction(bytes: bytes),
                successor: proposal["successor"]?.string ?? "",
                approvedBy: proposal["approvedBy"]?.elements.compactMap(\.string) ?? [])
        }
    }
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
            members: Int(members), orderer: root["orderer"]?.string.flatMap(Identifier.init(hex:)),
            validators: root["validators"]?.elements.compactMap {
                $0.string.flatMap(Identifier.init(hex:))
            } ?? [])
    }

    /// Has the node ask the others for their blocks and for proposals to replace the orderer.
    ///
    /// - Parameter peer: the address of a node that it may not know.
    package func ordererOutage(peer: String?) async throws -> OrdererOutageStatus {
        let body = JSONObject(["peer": peer])
        return try OrdererOutageStatus(
            await post(json: body.bytes, to: "/api/v1/network/orderer-outage"))
    }

    /// Signs a proposal to replace the orderer, and hands it to the node.
    ///
    /// - Parameter stamps: those that others have made.
    package func replaceOrderer(
        _ intent: [UInt8], stamps: [EStamp], wallet: Wallet
    ) async throws -> OrdererOutageStatus {
        let own = try wallet.defaultKey.stamp(
            intent: Intent.id(of: intent), purpose: stamps.isEmpty ? .author : .approve)
        let transaction = try UnverifiedTransaction(
            intentBytes: intent, stamps: stamps + [own], attachment: Attachment())
        let body = JSONObject(["transaction": Base64.encode(transaction.bytes)])
        return try OrdererOutageStatus(
            await post(json: body.bytes, to: "/api/v1/network/orderer-replacement"))
    }

    /// Throws unless the node can use an etcd cluster with its own certificates.
    package func checkEtcd(_ endpoints: [String]) async throws {
        let body = JSONObject(["endpoints": JSONValue.keeping(endpoints)])
        _ = try await post(json: body.bytes, to: "/api/v1/network/etcd-check")
    }
}
