package import CairnKit

/// Proposals to replace the orderer, which are kept outside the ledger while it cannot be written.
extension GovernanceFeature {
    static let replacementEndpoints: [Endpoint] = [
        // The node connects to an address that the caller names.
        .json(
            Route<OutageSurvey, ReplacementStatus>(.post, "/api/v1/network/orderer-outage"),
            name: "surveyOrdererOutage", permission: .rolesByOwnKey([.administrator]),
            summary: "Asks the other nodes for their blocks and for proposals to replace an "
                + "unreachable ordering node; requires a request signed with the caller's key.",
            problems: [503], bodyBytesMax: OutageSurvey.bytesMax
        ) { try await ReplacementHandler($0).survey($1) },
        .json(
            Route<SignedReplacement, ReplacementStatus>(
                .post, "/api/v1/network/orderer-replacement"), name: "replaceOrderer",
            permission: .roles([.administrator]),
            summary: "Proposes or approves the replacement of an unreachable ordering node.",
            problems: [409, 422, 503], bodyBytesMax: SignedReplacement.bytesMax
        ) { try await ReplacementHandler($0).approve($1) },
    ]
}

extension GovernanceFeature: PeerEndpointProvider {
    package static func answer(_ call: PeerCall, _ responder: PeerResponder) async throws
        -> Response?
    {
        guard call.posts(to: OrdererOutage.route[...]), let outage = responder.node.main.outage
        else { return nil }
        // Few reports carry blocks, and the member's budget also serves its shares.
        let announced = call.request.headers[.contentLength].flatMap { Int($0) } ?? .max
        do {
            return try await responder.exchange(
                call, limitBytes: min(announced, OrdererOutage.reportBytesMax)
            ) { try await outage.answer($0, from: $1.id) }
        } catch let refusal as PeerRefusal where refusal.code == .struck {
            return Response.bytes(try outage.answerFormerMember(), mediaType: Response.protobuf)
        }
    }
}

private struct OutageSurvey: Codable, APIDescribed {
    /// The longest address, with room for white space.
    static let bytesMax = 1024
    static let fieldDescriptions = ["peer": "The address of a node that this one does not know."]

    let peer: String?
}

private struct SignedReplacement: Codable, APIDescribed {
    /// The most stamps of the largest kind.
    static let bytesMax = 512 * 1024
    static let fieldDescriptions = [
        "transaction": "In base64: the `replace_orderer` command with its stamps so far."
    ]

    let transaction: String
}

private struct ReplacementStatus: Codable, APIDescribed {
    static let fieldDescriptions = [
        "isOutage": "Whether another node orders, and this one cannot reach it.",
        "height": "Of this node's newest block.", "block": "That block's hash.",
        "url": "Where this node listens for peers, if it does.",
    ]

    struct Proposal: Codable {
        let transaction: String
        let successor: String
        let approvedBy: [String]
    }

    let isOutage: Bool
    let node: String
    let url: String?
    let height: UInt64
    let block: String
    let proposals: [Proposal]
}

private struct ReplacementHandler: RouteHandler {
    let context: RouteContext

    /// A report carries a few seconds' transfer of blocks.
    private static let roundsMax = 8

    func survey(_ survey: OutageSurvey) async throws -> ReplacementStatus {
        if let peer = survey.peer, let outage = node.main.outage, outage.isOngoing {
            try await outage.exchange(at: peer)
        }
        for _ in 0..<Self.roundsMax where node.main.outage?.isOngoing == true {
            let height = node.engine.heads.height
            await node.main.outage?.exchange()
            if node.engine.heads.height == height { break }
        }
        return try await status()
    }

    func approve(_ signed: SignedReplacement) async throws -> ReplacementStatus {
        guard let bytes = Base64.decode(signed.transaction),
            let transaction = try? UnverifiedTransaction(bytes: bytes)
        else { throw NodeError(.badRequest, "transaction must be a Transaction in base64") }
        try await node.main.outage?.approve(transaction)
        return try await status()
    }

    private func status() async throws -> ReplacementStatus {
        if let halted = node.engine.halted { throw halted }
        let members = try node.peers.members()
        let name = { (id: Identifier?) in members.first { $0.id == id }?.name ?? "" }
        let proposals = try (node.main.outage?.proposals ?? []).map { proposal in
            ReplacementStatus.Proposal(
                transaction: Base64.encode(proposal.transaction.bytes),
                successor: name(try node.peers.node(proposal.node)?.member),
                approvedBy: proposal.members.map(name))
        }
        let tip = node.engine.head.tip
        return ReplacementStatus(
            isOutage: node.main.outage?.isOngoing == true, node: "\(node.identity.node)",
            url: await node.consortium.peers.ownURL(), height: tip.height, block: "\(tip.hash)",
            proposals: proposals)
    }
}
