package import CairnKit
import FoundationEssentials
import NIOCore

extension ReplicasFeature: PeerEndpointProvider {
    /// A request names a key at most.
    private static let requestBytesMax = 16 << 10
    /// A page that ends with the largest file of a store, in base64 with escaped slashes.
    private static let adoptBytesMax = 4 * StoreFolder.valueBytesMax

    package static func answer(_ call: PeerCall, _ responder: PeerResponder) async throws
        -> Response?
    {
        let prefix = "/peer/v1/replica-"
        let node = responder.node
        let sharing: [Substring] = ["shares", "copies", "share-parts", "copy-parts"]
        if node.role?.isPrimary == false, sharing.contains(where: call.posts) {
            throw NodeError(.unavailable, "this node is a replica; its member's primary shares")
        }
        guard let path = call.request.head.path, path.hasPrefix(prefix) else { return nil }
        let group = node.services[ReplicaGroup.self]
        let peer = try await responder.peer(call.certificate, on: call.channel)
        guard peer.member == node.identity.member, peer.id != node.identity.node else {
            throw PeerRefusal(.unknownKey, "only a node of the same member may replicate this one")
        }
        guard group.standing.withLock({ $0.role == .primary && $0.hasTerm && !$0.mustRestart })
        else { throw NodeError(.unavailable, "the node that was asked is not the primary") }
        switch path.dropFirst(prefix.count) {
        case "request": return try await node.services[WriteForwarder.self].answer(call)
        case "begin": return try await exchange(call) { try await group.begin(peer.id, $0) }
        case "page": return try await exchange(call) { try await group.page($0) }
        case "changes": return try await exchange(call) { try await group.changes(peer.id, $0) }
        case "adopt":
            return try await exchange(call, upTo: adoptBytesMax) { try await group.adopt($0) }
        default: return nil
        }
    }

    private static func exchange<Question: Decodable>(
        _ call: PeerCall, upTo bytesMax: Int = requestBytesMax,
        _ reply: (Question) async throws -> some Encodable
    ) async throws -> Response {
        let body = [UInt8](buffer: try await call.request.body.collect(upTo: bytesMax))
        guard let question = try? JSONDecoder().decode(Question.self, from: Data(body)) else {
            throw MalformedBytes("replica request", .badField)
        }
        let answer = try JSONEncoder().encode(try await reply(question))
        return Response.json([UInt8](answer), isFHIR: false)
    }
}

extension ReplicaGroup {
    fileprivate func begin(_ node: Identifier, _ request: BeginRequest) async throws -> BeginAnswer
    {
        await standing.wait(atMost: ChangeFeed.silence) { $0.published < request.height }
        guard feed.state.withLock({ $0.height }) >= request.height else {
            throw NodeError(.unavailable, "the primary has not reached this node's last block yet")
        }
        guard await feed.evict(node) else {
            throw NodeError(.unavailable, "the primary does not reach etcd")
        }
        return try await BlockingPool.run { [self] in
            try follower.tables.stores.markReplicated()
            return indexer.vault.keystore.withGeneration { generation in
                let (next, height) = feed.begin(node)
                return BeginAnswer(
                    session: session, next: next, height: height, generation: Data(generation))
            }
        }
    }

    fileprivate func page(_ request: PageRequest) async throws -> PageAnswer {
        guard request.session == session else {
            throw NodeError(.unavailable, "the primary has restarted")
        }
        return try await BlockingPool.run { [tables = follower.tables] in
            let page = try tables.page(request.table, after: request.after.map { [UInt8]($0) })
            let rows = PackedRows(page.rows)
            return PageAnswer(
                last: page.last.map { Data($0) }, digest: rows.digest,
                rows: request.wantsRows ? rows : nil)
        }
    }

    fileprivate func adopt(_ request: AdoptRequest) async throws -> Bool {
        guard request.session == session else {
            throw NodeError(.unavailable, "the primary has restarted")
        }
        try await BlockingPool.run { [follower] in
            try follower.tables.stores.adopt(try request.rows.unpacked())
            if let escrow = request.escrow { try follower.siteFiles.adopt(escrow: escrow) }
        }
        return true
    }

    fileprivate func changes(
        _ node: Identifier, _ request: ChangesRequest
    ) async throws -> ChangesAnswer {
        guard request.session == session else { return ChangesAnswer() }
        var answer = await feed.changes(for: node, request)
        answer.receiptsNs = follower.tables.receiptsNs
        answer.seeksSuccessor = standing.withLock { $0.handover.seeksSuccessor }
        do {
            answer.settings = try MemberSettings.update(
                after: request.settings, directory, identity)
        } catch  where request.settings != nil {
            // A primary whose disk has failed must keep its replicas, to hand over to one.
            note(problem: error)
        }
        answer.siteFiles = try follower.siteFiles.updates(after: request.siteFiles ?? [:])
        let keys = identity.keys
        if [UInt8](request.keys) != keys.rotatedFingerprint {
            answer.keys = Data(
                try AccessSeal(identity)
                    .seal(try keys.exportRotated(), number: VaultFollower.keysNumber))
        }
        return answer
    }
}
