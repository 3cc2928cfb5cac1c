import AccessAudit
import AccessPolicy
import EtcdOrdering
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Replication

/// Health and discovery endpoints. They are unauthenticated, so they reveal nothing private.
extension Handlers {
    /// Warn a year before the member's certificate authority expires: after that, a follower can no
    /// longer register a new one.
    private static let reminderMs: UInt64 = 365 * 86_400_000

    /// The process answers.
    func livez() -> Response { Response.bytes(Array("ok\n".utf8), mediaType: Response.text) }

    /// Whether the node takes work. One that follows says how far it is behind; while it only
    /// lags, or the ordering node is away, reads go on and it is ready.
    func readyz() -> Response {
        if let halted = node.engine.halted { return unready(halted.message) }
        switch lifecycle.phase {
        case .starting: return unready("starting")
        case .stopping: return unready("stopping")
        case .ready: break
        }
        if let status = try? node.timestamps.status(), status.isClosed {
            return unready(FollowWords.timestamps(status))
        }
        // Still ready, because peers must reach this node before it can serve records.
        if let sealed = node.sealedRecords {
            return ready("ready\nledger only: \(sealed.message)" + warnings)
        }
        if let held = node.engine.held {
            return ready("ready\nreads only: \(held.message)" + warnings)
        }
        if let status = node.consortium.status { return readyz(status) }
        guard let status = node.follower?.status else { return ready("ready" + warnings) }
        if node.engine.isWaitingForSpace {
            return unready(
                "no space is left for the ordering node's next block; "
                    + "\(FollowWords.lag(status))")
        }
        return ready(
            "ready\n\(status.isConnected ? "following" : "not following: reads only"); "
                + FollowWords.lag(status) + warnings)
    }

    private func readyz(_ status: ConsortiumStatus) -> Response {
        if node.engine.isWaitingForSpace { return unready("no space is left for the next block") }
        let behind = (status.height ?? 0) - min(status.height ?? 0, node.engine.heads.height)
        var lines = ["ready"]
        if let problem = status.problem {
            lines.append("reads only: \(problem)")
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
        if !node.consortium.isListening {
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
        if let ms = try? node.finality.aheadMs { lines.append(FollowWords.ahead(ms)) }
        if let status = try? node.timestamps.status(), status.isLate {
            lines.append(FollowWords.timestamps(status))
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
        if let problem = node.access.log.problem { lines.append("audit log: \(problem)") }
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
    func discovery() -> Response {
        let identity = node.identity
        var writer = JSONWriter(capacityBytes: 1_024)
        writer.beginObject()
        writer.member("name", identity.genesis.body.name)
        writer.member("network", "\(identity.genesis.digest)")
        writer.member("channel", CairnNode.channel)
        writer.member("member", "\(identity.member)")
        if let did = authenticator.address.did { writer.member("did", did) }
        writer.member("node", "\(identity.node)")
        writer.member("version", configuration.version)
        writer.key("sample")
        writer.boolean(identity.genesis.body.parameters.sample)
        writer.key("checkpointKeys")
        writer.beginArray()
        for key in (try? node.finality.keys()) ?? [] { writer.string(key.text) }
        writer.endArray()
        writer.member("witnessKey", node.checkpoints.memberKey.text)
        writer.member("noticeKey", Base64.encode(WalletKey(identity.keys.stamp).publicKey.bytes))
        writer.key("outsideWitnessKeys")
        writer.beginArray()
        for key in node.publication.keys { writer.string(key.text) }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    /// The figures, as Prometheus reads them.
    func scrape(_ call: Call) throws -> Response {
        try requireNoQuery(call)
        return Response.bytes(
            metrics.text(), mediaType: "text/plain; version=0.0.4; charset=utf-8")
    }
}
