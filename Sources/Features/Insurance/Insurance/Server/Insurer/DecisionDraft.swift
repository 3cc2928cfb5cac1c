import CairnKit
import ClaimRules

/// All of a decision that does not depend on the other claims of its account.
struct DecisionDraft {
    let id: Identifier
    let file: ClaimFile
    let earlier: ClaimOutcome?
    let content: ClaimContent
    let policy: Policy?
    let plan: InsurancePlan
    let facts: ClaimFacts
    let review: OfficerReview?
    let officer: Caller
    /// For the first decision on a correction: the claim that it replaces, and what was paid on it.
    let carried: (from: Identifier, amount: Int64)?

    /// Whether the officer saw a proposal with duplicates whose original has since been reversed,
    /// and is yet to be refunded.
    func overlooksRefund(in result: Adjudication) -> Bool {
        guard let seen = earlier?.adjudication, seen.status == .pending else { return false }
        return seen.reasons.contains(.duplicate) && !seen.reasons.contains(.refundOpen)
            && result.reasons.contains(.refundOpen)
    }

    func outcome(_ result: Adjudication, atMs nowMs: UInt64) -> ClaimOutcome {
        var events = earlier?.events ?? []
        events.append(
            ClaimEvent(
                kind: review == nil || result.status == .pending ? .adjudicated : .decided,
                atMs: nowMs,
                text: review?.note.isEmpty == false ? review?.note : nil))
        if let carried {
            events.append(ClaimEvent(kind: .carried, atMs: nowMs, amount: carried.amount))
        }
        return ClaimOutcome(
            salt: earlier?.salt ?? InsuranceService.salt(),
            patientName: file.submission.insured.name,
            policy: policy.map { "\($0.id)" }, planName: plan.name, officer: "\(officer.person)",
            adjudication: result, events: events)
    }
}
