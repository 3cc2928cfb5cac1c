import CairnKit

/// Reaches other members by the routes that are known at the moment.
///
/// Of a member's nodes only the primary shares. It is found by trying them, beginning with the one
/// that answered last.
final class MemberRoutes: Sendable {
    private let peers: PeerNetwork
    private let engine: LedgerEngine
    private var state: LedgerState { engine.state }
    private let own: Identifier
    private let known = Mutex(Known())

    private struct Known {
        var nodes: [Identifier: [Identifier]] = [:]
        var answered: [Identifier: Identifier] = [:]
        /// The count of changes to members and routes at which `nodes` was read.
        var version: UInt64?
    }

    /// A failure this quick may be an idle connection that the other side has just closed.
    private static let retryWithin = Duration.milliseconds(500)

    init(_ peers: PeerNetwork, _ engine: LedgerEngine, own member: Identifier) {
        self.peers = peers
        self.engine = engine
        own = member
    }

    var isLinkSlow: Bool { peers.isLinkSlow }

    /// Looks up the routes anew, and gives the members that this node calls. One that has no
    /// address calls this node instead, if this one has.
    func refresh() async throws -> [Identifier] {
        let version = engine.reconfigurations.height
        if known.withLock({ $0.version }) != version {
            var nodes: [Identifier: [Identifier]] = [:]
            for node in await peers.ownURL() == nil ? peers.reachableNodes() : peers.nodes() {
                guard let member = try PeerDirectory(state: state).node(node)?.member, member != own
                else { continue }
                nodes[member, default: []].append(node)
            }
            known.withLock { [nodes] in
                $0.nodes = nodes
                $0.version = version
            }
        }
        return known.withLock { Array($0.nodes.keys) }
    }

    /// Runs `work` with each hub at once, and returns whether all succeeded.
    func reachHubs(_ work: @escaping @Sendable (SharingTransport) async throws -> Void) async
        -> Bool
    {
        guard peers.isInService(engine.node) else { return true }
        return await withTaskGroup(of: Bool.self) { group in
            for node in peers.hubs() {
                group.addTask { (try? await work(self.transport(node))) != nil }
            }
            return await group.reduce(true) { $0 && $1 }
        }
    }

    /// Runs `work` with one node of a member after another, until it succeeds. Does nothing once
    /// that member or this one has been removed.
    ///
    /// - Throws: the first failure, if all nodes fail.
    func reach(
        _ member: Identifier, _ work: (SharingTransport) async throws -> Void
    ) async throws {
        let nodes = known.withLock { known in
            let nodes = known.nodes[member] ?? []
            let last = known.answered[member]
            return nodes.filter { $0 == last } + nodes.filter { $0 != last }
        }
        var failure: (any Error)?
        for node in nodes where try !Task.isCancelled && takesPart(member) {
            do {
                try await work(transport(node))
                return known.withLock { $0.answered[member] = node }
            } catch {
                failure = failure ?? error
            }
        }
        if let failure, try takesPart(member) { throw failure }
    }

    private func takesPart(_ member: Identifier) throws -> Bool {
        try [member, own].allSatisfy { try state.member($0)?.isStruck != true }
    }

    private func transport(_ node: Identifier) -> SharingTransport {
        SharingTransport(
            peer: { [state] in
                guard let found = try PeerDirectory(state: state).node(node) else {
                    throw NodeError(.notFound, "the ledger does not know node \(node)")
                }
                return found
            },
            fetch: { try await self.post($0, to: node, "/peer/v1/shares") },
            hand: { try await self.post($0, to: node, "/peer/v1/copies") },
            list: { try await self.post($0, to: node, "/peer/v1/directory") },
            post: { try await self.post($1, to: node, $0) })
    }

    /// Every message may arrive twice.
    private func post(_ body: [UInt8], to node: Identifier, _ path: String) async throws -> [UInt8]
    {
        let start = ContinuousClock.now
        let limit = SharingTransport.messageBytesMax
        do {
            return try await peers.post(node, path, body, answerBytesMax: limit)
        } catch is NodeError where ContinuousClock.now < start + MemberRoutes.retryWithin {
            return try await peers.post(node, path, body, answerBytesMax: limit)
        }
    }
}
