import Contracts
import FeatureKit
import HTTPTypes
import Hummingbird
import LedgerCore
import LedgerRuntime
import NodeSupport
import OfflineWrites
import Replication

/// `?wait=final` on writes: the answer waits until more than half of the members have cosigned a
/// checkpoint that covers what was written.
enum FinalWait {
    /// How long it waits; what was written is durable either way.
    static let waitMs = 10_000

    /// The call without the parameter, and whether it was there.
    static func split(_ call: Call) throws -> (call: Call, isAsked: Bool) {
        guard call.endpoint.traits.contains(.waitsForFinal), let query = call.query else {
            return (call, false)
        }
        let parts = query.split(separator: "&", omittingEmptySubsequences: false)
        let others = parts.filter { !$0.hasPrefix("wait=") }
        guard others.count < parts.count else { return (call, false) }
        guard parts.contains("wait=final"), others.count + 1 == parts.count else {
            throw NodeError(
                .badRequest, "the only valid value of wait is final",
                hint: "specify wait=final once, or omit it")
        }
        var rest = call
        rest.query = others.isEmpty ? nil : others.joined(separator: "&")
        return (rest, true)
    }

    /// Runs a request at a node with an outbox, and sets `Cairn-Ledger` if a write is pending.
    static func trackPending(
        _ node: CairnNode, isAsked: Bool, _ answer: () async throws -> Response
    ) async throws -> Response {
        let tracker = PendingWrites.Tracker()
        var response = try await PendingWrites.$tracker.withValue(tracker) { try await answer() }
        let pending = tracker.transactions
        let waits = isAsked && response.status.kind == .successful
        var isAccepted = pending.isEmpty
        if waits, !isAccepted {
            isAccepted = try await node.outbox.wait(for: pending, atMost: .milliseconds(waitMs))
        }
        if isAccepted { return waits ? try await finish(response, node.main) : response }
        response.headers[.cairnLedger] = "pending"
        if waits {
            response.status = .accepted
            response.headers[.cairnFinal] = "false"
        }
        return response
    }

    /// Waits for finality and reports it in `Cairn-Final`. A timeout changes only the status, to
    /// 202: the write is still durable and accepted.
    static func finish(_ response: Response, _ ledger: ChannelLedger) async throws -> Response {
        guard (200..<300).contains(response.status.code) else { return response }
        // Everything that the request wrote is within the log's current size.
        let size = ledger.engine.head.tip.log.size
        let final = try await ledger.finality.wait(covering: size - 1, atMostMs: waitMs)
        var response = response
        response.headers[.cairnFinal] = final == nil ? "false" : "true"
        if final == nil { response.status = .accepted }
        return response
    }
}

extension HTTPField.Name {
    /// Whether what was written is final.
    static let cairnFinal = own("Cairn-Final")
    /// `pending` if what was written waits in the outbox.
    static let cairnLedger = own("Cairn-Ledger")
}
