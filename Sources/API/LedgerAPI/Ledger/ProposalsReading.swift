import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import LedgerCore
import LedgerRuntime
import NodeSupport

/// Proposals: commands that wait on the ledger for signatures, and their outcomes.
extension Handlers {
    /// Pending proposals, and decided ones that are still in the ledger's state.
    func proposals(_ call: Call) throws -> Response {
        try requireChannel(call)
        try requireNoQuery(call)
        var writer = JSONWriter(capacityBytes: 4_096)
        writer.beginObject()
        writer.key("proposals")
        writer.beginArray()
        for (id, proposal) in try node.engine.state.proposals() {
            try write(proposal, id, to: &writer)
        }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    func proposal(_ call: Call) throws -> Response {
        try requireChannel(call)
        try requireNoQuery(call)
        guard let id = Digest(hex: call.argument(1)) else {
            throw NodeError(
                .badRequest, "invalid proposal id",
                hint: "expected the id of the proposed intent: 64 lowercase hex digits")
        }
        guard let proposal = try node.engine.state.proposal(id) else {
            throw NodeError(
                .notFound, "proposal not found on the ledger",
                hint: "proposals are removed some time after their deadline")
        }
        var writer = JSONWriter(capacityBytes: 2_048)
        try write(proposal, id, to: &writer)
        return Response.json(writer.bytes, isFHIR: false)
    }

    private func write(
        _ proposal: WireProposalState, _ id: Digest, to writer: inout JSONWriter
    ) throws {
        writer.beginObject()
        writer.member("id", "\(id)")
        writer.member("standing", try standing(proposal))
        writer.member("proposer", Hex.encode([UInt8](proposal.proposer)))
        writer.key("sinceMs")
        writer.integer(Int(clamping: proposal.sinceMs))
        writer.key("deadlineMs")
        writer.integer(Int(clamping: proposal.deadlineMs))
        // Approvers need the exact bytes that the id is the hash of.
        if !proposal.intent.isEmpty {
            writer.member("intent", Base64.encode([UInt8](proposal.intent)))
        }
        if proposal.hasPolicy {
            writer.member("policy", try SignaturePolicy(proposal.policy).text())
        }
        if !proposal.decided.isEmpty {
            writer.member("decided", Hex.encode([UInt8](proposal.decided)))
        }
        if !proposal.reason.isEmpty { writer.member("reason", proposal.reason) }
        writer.key("stamps")
        writer.beginArray()
        for stamp in proposal.stamps {
            writer.beginObject()
            writer.member("person", Hex.encode([UInt8](stamp.person)))
            writer.member("key", Hex.encode([UInt8](stamp.key)))
            writer.key("untilMs")
            writer.integer(Int(clamping: stamp.untilMs))
            if !stamp.refusal.isEmpty { writer.member("refusal", stamp.refusal) }
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
    }

    /// A proposal's status. It is expired once its own deadline or that of a required part has
    /// passed, although it stays on the ledger for some time.
    private func standing(_ proposal: WireProposalState) throws -> String {
        switch proposal.standing {
        case .run: "carried-out"
        case .refused: "refused"
        case .pending, .unspecified, .UNRECOGNIZED:
            // Use the clock too, because an idle ledger makes no blocks.
            try node.engine.state.isOpen(
                proposal, atMs: max(clock(), try node.head().header.timeMs))
                ? "waiting" : "expired"
        }
    }
}
