import CairnKit
import EtcdOrdering

/// The network as this node sees it: the response of `GET /api/v1/network/status`, and the source
/// of the page's sections.
struct NetworkReport: Codable, Sendable {
    let ordering: OrderingHealth
    let finality: FinalityHealth
    let nodes: [Node]

    struct Node: Codable, Sendable {
        let node: String
        let member: String
        /// The member's name.
        let name: String
        let state: State
        /// Since its last status; like the status, missing if none has come since startup.
        let ageSeconds: UInt64?
        let status: NodeStatus?
        /// How this node's last test reached it.
        let route: Route?
    }

    struct Route: Codable, Sendable {
        enum Kind: String, Codable, CaseIterable, Sendable { case direct, relayed, failed }

        let kind: Kind
        let summary: String

        init(_ test: RouteTest, relayName: (Identifier) throws -> String) rethrows {
            switch test {
            case .direct:
                kind = .direct
                summary = "Direct"
            case .relayed(let relay):
                kind = .relayed
                summary = "Through \(try relayName(relay))"
            case .failed(let reason):
                kind = .failed
                summary = "Unreachable: \(reason)"
            }
        }
    }

    enum State: String, Codable, CaseIterable, Sendable { case local = "self", up, silent }

    init(_ node: CairnNode) throws {
        let members = try node.peers.members()
        ordering = try OrderingHealth(node, members)
        finality = try FinalityHealth(node, members)
        let names = Dictionary(uniqueKeysWithValues: members.map { ($0.id, $0.name) })
        let table = node.statuses.table
        let tests = node.consortium.peers.routes.tests
        let now = ContinuousClock.now
        let own = node.statuses.own(node.consortium)
        nodes = try node.statuses.nodesInService().map { peer in
            let isOwn = peer.id == node.identity.node
            let entry = table.entries[peer.id]
            let state: State = isOwn ? .local : table.isSilent(peer.id, at: now) ? .silent : .up
            var status = isOwn ? own : entry?.status
            if state == .silent, let height = status?.height {
                status?.blocksBehind = own.height - min(height, own.height)
            }
            return Node(
                node: "\(peer.id)", member: "\(peer.member)", name: names[peer.member] ?? "",
                state: state,
                ageSeconds: isOwn
                    ? 0 : entry.map { UInt64(clamping: (now - $0.heard).components.seconds) },
                status: status,
                route: try tests[peer.id].map { test in
                    try Route(test) { relay in
                        guard relay != node.identity.node else { return "this node's relay" }
                        return try node.peers.node(relay).flatMap { names[$0.member] } ?? "a relay"
                    }
                })
        }
    }
}

/// Who orders, and whether this node can write through it.
struct OrderingHealth: Codable, Sendable {
    /// `local` or `etcd`.
    let kind: String
    let state: State
    let summary: String
    /// Why this node refuses writes, or what else an operator should look at.
    let problems: [String]
    let etcd: Cluster?

    enum State: String, Codable, CaseIterable, Sendable {
        case healthy, unavailable, recovering, halted, left
    }

    struct Cluster: Codable, Sendable {
        /// The one in use.
        let endpoint: String?
        let endpoints: [String]
        /// Of the newest batch when etcd last answered.
        let height: UInt64?
        /// How far this node's clock is ahead of etcd's.
        let clockOffsetMs: Int64
    }

    init(_ node: CairnNode, _ members: [PeerDirectory.Member]) throws {
        let status = node.consortium.status
        let engine = node.engine
        let name = { (id: Identifier?) in members.first { $0.id == id }?.name ?? "another member" }
        let leader = try engine.leader.flatMap { try node.peers.node($0)?.member }
        let orderer =
            status != nil ? "etcd" : engine.isLeader ? "this node" : "\(name(leader))'s node"
        let space = engine.isWaitingForSpace ? "no disk space is left for the next block" : nil
        let refusal = engine.halted?.message ?? engine.held?.message ?? space
        let follows = node.followStatus
        kind = status == nil ? "local" : "etcd"
        if let own = try engine.state.departedName(of: node.identity.member) {
            state = .left
            summary = "\(own) has left the network. This node serves reads but refuses writes."
        } else if engine.halted != nil {
            state = .halted
            summary = "This node has halted. It serves reads but refuses writes."
        } else if status?.isRecovering == true {
            state = .recovering
            summary = "etcd contradicted the ledger. Writes resume once all nodes agree."
        } else if refusal != nil || follows?.isConnected == false {
            state = .unavailable
            let outbox = node.outbox.status
            summary =
                "Ordering by \(orderer) is unavailable here. "
                + (refusal == nil && outbox.isEnabled && outbox.problem == nil
                    ? "Writes to this member's records wait in the outbox."
                    : "Reads work; writes are refused.")
        } else {
            state = .healthy
            summary = "Ordering by \(orderer) is healthy."
        }
        let isExpected = state == .healthy || state == .left
        let cause = isExpected ? nil : refusal ?? status?.problem ?? follows?.problem
        let skew = status.flatMap { $0.isClockSkewed ? abs($0.clockOffsetMs) / 1_000 : nil }
        problems =
            [
                cause, status?.contradiction.map { "found since startup: \($0)" },
                skew.map { "this node's clock and etcd's differ by \($0) s" },
            ].compactMap { $0 }
            + (node.main.outage?.proposals ?? []).map { _ in
                "a proposal to replace it is open: see `cairn network ordering approve`"
            }
            + node.consortium.forkedMembers.map {
                "the ledger of \(name($0)) differs from this one"
            }
        etcd = status.map {
            Cluster(
                endpoint: $0.isConnected ? $0.endpoint : nil, endpoints: $0.endpoints,
                height: $0.height, clockOffsetMs: $0.clockOffsetMs)
        }
    }
}

/// How many members make a block final, and how far that has come.
struct FinalityHealth: Codable, Sendable {
    /// `majority` or `two-thirds`.
    let quorum: String
    let required: Int
    let members: Int
    /// The head's height minus that of the newest final block.
    let blocksBehind: UInt64
    let summary: String

    init(_ node: CairnNode, _ all: [PeerDirectory.Member]) throws {
        let rule = try node.finality.rule()
        quorum = rule.quorum.name
        members = all.count { $0.until == nil }
        required = rule.required
        let head = node.engine.head.tip.height
        let final = try node.finality.final().flatMap {
            try node.reader.height(sealedBySize: $0.size)
        }
        blocksBehind = head - min(final ?? 0, head)
        guard try node.engine.state.overlay.takesPart(node.identity.member) else {
            summary = "This node no longer learns which blocks are final."
            return
        }
        let words = rule.quorum == .majority ? "a majority" : "more than two thirds"
        let noun = rule.validators.count == members ? "member" : "validator"
        // With two members, a majority is both.
        let limit =
            rule.quorum == .majority && members > 2
            ? " A majority guards against failures, but not against a lying orderer." : ""
        let open = Counted.text(Int(clamping: blocksBehind), "block")
        summary =
            "Finality needs \(required) of \(Counted.text(rule.validators.count, noun)) "
            + "(\(words)). "
            + (blocksBehind == 0 ? "All blocks are final." : "Not final yet: \(open).") + limit
    }
}
