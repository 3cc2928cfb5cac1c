import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import LedgerCore
import LedgerRuntime
import NodeSupport

/// Proposals: commands that wait on the ledger for signatures, and their outcomes.
extension LedgerHandler {
    /// Pending proposals, and decided ones that are still in the ledger's state.
    func proposals() throws -> ProposalList {
        ProposalList(proposals: try ledger.engine.state.proposals().map { try report($0.1, $0.0) })
    }

    func proposal() throws -> ProposalReport {
        guard let id = Digest(hex: call.argument(1)) else {
            throw NodeError(
                .badRequest, "invalid proposal id",
                hint: "expected the id of the proposed intent: 64 lowercase hex digits")
        }
        guard let proposal = try ledger.engine.state.proposal(id) else {
            throw NodeError(
                .notFound, "proposal not found on the ledger",
                hint: "proposals are removed some time after their deadline")
        }
        return try report(proposal, id)
    }

    private func report(_ proposal: WireProposalState, _ id: Digest) throws -> ProposalReport {
        ProposalReport(
            id: id, standing: try standing(proposal),
            proposer: Hex.encode([UInt8](proposal.proposer)),
            sinceMs: Int(clamping: proposal.sinceMs),
            deadlineMs: Int(clamping: proposal.deadlineMs),
            intent: proposal.intent.isEmpty ? nil : Base64.encode([UInt8](proposal.intent)),
            policy: proposal.hasPolicy ? try SignaturePolicy(proposal.policy).text() : nil,
            decided: proposal.decided.isEmpty ? nil : Hex.encode([UInt8](proposal.decided)),
            reason: proposal.reason.isEmpty ? nil : proposal.reason,
            unconfirmed: try ledger.isUnconfirmed(proposal) ? true : nil,
            stamps: proposal.stamps.map {
                .init(
                    person: Hex.encode([UInt8]($0.person)), key: Hex.encode([UInt8]($0.key)),
                    untilMs: Int(clamping: $0.untilMs),
                    refusal: $0.refusal.isEmpty ? nil : $0.refusal)
            })
    }

    /// A proposal's status. It is expired once its own deadline or that of a required part has
    /// passed, although it stays on the ledger for some time.
    private func standing(_ proposal: WireProposalState) throws -> ProposalReport.Standing {
        switch proposal.standing {
        case .run: .carriedOut
        case .refused: .refused
        case .pending, .unspecified, .UNRECOGNIZED:
            // Use the clock too, because an idle ledger makes no blocks.
            try ledger.engine.state.isOpen(
                proposal, atMs: max(clock(), try ledger.head().header.timeMs))
                ? .waiting : .expired
        }
    }
}

struct ProposalList: Codable, APIDescribed {
    static let schemaName: String? = "Proposals"
    let proposals: [ProposalReport]
}

struct ProposalReport: Codable, APIDescribed {
    static let schemaName: String? = "Proposal"
    let id: Digest
    let standing: Standing
    let proposer: String
    let sinceMs, deadlineMs: Int
    /// Approvers need the exact bytes that the id is the hash of.
    let intent: String?
    let policy, decided, reason: String?
    /// Set while the vote that carried it out is not final.
    let unconfirmed: Bool?
    let stamps: [Signature]

    enum Standing: String, Codable, CaseIterable {
        case carriedOut = "carried-out"
        case refused, expired, waiting
    }
    struct Signature: Codable {
        let person, key: String
        let untilMs: Int
        let refusal: String?
    }
}
