import AccessAudit
import AccessPolicy
import CivilTime
import EtcdOrdering
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import OfflineWrites
import Ordering
import Replication

/// Health and discovery endpoints. They are unauthenticated, so they reveal nothing private.
extension LedgerHandler {
    /// Warn a year before the member's certificate authority expires: after that, a follower can no
    /// longer register a new one.
    private static let reminderMs = Duration.days(365).ms

    /// The process answers.
    func livez() -> Response { Response.bytes(Array("ok\n".utf8), mediaType: Response.text) }

    /// Whether the node takes work. One that follows says how far it is behind; while it only
    /// lags, or the ordering node is away, reads go on and it is ready.
    func readyz() -> Response {
        if let halted = node.engine.halted { return unready(halted.message) }
        switch handlers.lifecycle.phase {
        case .starting: return unready("starting")
        case .stopping: return unready("stopping")
        case .ready: break
        }
        // If this fails, `warnings` says so. A site that is offline has no other node to turn to.
        if let status = try? node.timestamps.status(), status.isClosed,
            node.outbox.status.offlineSinceMs == nil
        {
            return unready(FollowWords.timestamps(status))
        }
        // Still ready, because peers must reach this node before it can serve records.
        if let sealed = node.sealedRecords {
            return ready("ready\nledger only: \(sealed.message)" + warnings)
        }
        if let held = node.engine.held {
            return ready("ready\nreads only: \(held.message)" + warnings)
        }
        if let wait = node.main.outage?.wait {
            return ready("ready\nnot ordering: \(withoutOrdering); \(wait.message)" + warnings)
        }
        if let status = node.consortium.status { return readyz(status) }
        guard let status = node.follower?.status else { return ready("ready" + warnings) }
        if node.engine.isWaitingForSpace {
            return unready(
                "no space is left for the ordering node's next block; "
                    + "\(FollowWords.lag(status))")
        }
        return ready(
            "ready\n\(status.isConnected ? "following" : "not following: \(withoutOrdering)"); "
                + FollowWords.lag(status) + warnings)
    }

    /// What the node does while it cannot reach the ordering service.
    private var withoutOrdering: String {
        let status = node.outbox.status
        let takesWrites = status.isEnabled && status.problem == nil && status.offlineSinceMs != nil
        return takesWrites ? "taking offline writes" : "reads only"
    }

    private func readyz(_ status: ConsortiumStatus) -> Response {
        if node.engine.isWaitingForSpace { return unready("no space is left for the next block") }
        let behind = (status.height ?? 0) - min(status.height ?? 0, node.engine.heads.height)
        // A fault of etcd's hits every node at once, so 503 would end all reads behind a balancer.
        var lines = ["ready"]
        if let problem = status.problem {
            lines.append("\(withoutOrdering): \(problem)")
        } else {
            let lag = behind == 0 ? "up to date" : "\(FollowWords.blocks(behind)) behind"
            lines.append("ordering on etcd; \(lag)")
        }
        if let contradiction = status.contradiction {
            lines.append("found since startup: \(contradiction)")
        }
        if status.isClockSkewed {
            lines.append("this clock and etcd's differ by \(abs(status.clockOffsetMs) / 1_000) s")
        }
        if !node.consortium.isListening, node.consortium.peers.routes.relays.isEmpty {
            lines.append("other members cannot call this node: start it with --peer-listen")
        }
        for member in node.consortium.forkedMembers {
            lines.append("member \(member) has another history")
        }
        return ready(lines.joined(separator: "\n") + warnings)
    }

    /// Faults that do not make the node unready, one per line.
    private var warnings: String {
        var lines = [String]()
        if node.spaceLeft == .tooLittle {
            lines.append("the disk is nearly full: writes are refused")
        }
        do {
            if let ms = try node.finality.aheadMs { lines.append(FollowWords.ahead(ms)) }
            if let status = try node.timestamps.status(), status.isLate {
                lines.append(FollowWords.timestamps(status))
            }
        } catch {
            lines.append("the ledger's cosignatures or timestamps cannot be read")
        }
        if let blocks = node.follower?.status.misdated, let words = FollowWords.misdated(blocks) {
            lines.append(words)
        }
        if let endMs = node.identity.authorityEndMs, endMs < clock() + Self.reminderMs {
            let day = FHIRTime.day(Int64(clamping: endMs))
            lines.append(
                "the member's certificate authority expires on \(day): cairn secrets rotate "
                    + "authority")
        }
        if node.engine.held == nil, let problem = node.unknownKeys {
            lines.append("\(problem.message): \(problem.hint ?? "")")
        }
        for hold in node.holds {
            if let reason = hold.reason { lines.append("not \(hold.what): \(reason)") }
        }
        if let problem = node.access.log.problem {
            let isOutage = problem == OrderingProblem.error(.unreachable).message
            lines.append("audit log: \(isOutage ? "its root waits for the ledger" : problem)")
        }
        lines += node.services.all((any HealthSource).self).flatMap { $0.healthWarnings }
        for state in node.publication.states {
            if let problem = state.problem { lines.append("witness \(state.name): \(problem)") }
        }
        return lines.map { "\n" + $0 }.joined()
    }

    private func ready(_ text: String) -> Response {
        Response.bytes(Array("\(text)\n".utf8), mediaType: Response.text)
    }

    private func unready(_ text: String) -> Response {
        Response.bytes(
            Array("\(text)\n".utf8), mediaType: Response.text, status: .serviceUnavailable)
    }

    /// Which network, member and node this is, and with which keys its checkpoints are checked.
    func discovery() -> Discovery {
        // Clients need the rest to reach a node whose ledger state is damaged.
        let keys = FailureLog.attempt("reading the checkpoint keys") { try node.finality.keys() }
        let identity = node.identity
        return Discovery(
            name: identity.genesis.body.name, network: identity.genesis.digest,
            channel: CairnNode.channel, member: identity.member, node: identity.node,
            publicURL: handlers.configuration.publicURL,
            did: handlers.authenticator.address.did, version: handlers.configuration.version,
            sample: identity.genesis.body.parameters.sample,
            checkpointKeys: keys?.map(\.text) ?? [],
            outsideWitnessKeys: node.publication.keys.map(\.text),
            witnessKey: node.checkpoints.memberKey.text,
            noticeKey: Base64.encode(WalletKey(identity.keys.stamp).publicKey.bytes))
    }

    /// The figures, as Prometheus reads them.
    func scrape() throws -> Response {
        try requireNoQuery()
        return Response.bytes(
            handlers.metrics.text(), mediaType: "text/plain; version=0.0.4; charset=utf-8")
    }
}

struct Discovery: Codable, APIDescribed {
    static let schemaName: String? = "Discovery"
    let name: String
    let network: Digest
    let channel: String
    let member, node: Identifier
    let publicURL, did: String?
    let version: String
    let sample: Bool
    let checkpointKeys, outsideWitnessKeys: [String]
    let witnessKey, noticeKey: String
}
