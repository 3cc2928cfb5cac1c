import LedgerCore

/// The capacity in which somebody opens or ends a basis, which sets the required signatures and
/// allowed kinds. The raw values appear on the ledger.
package enum Capacity: String, Sendable, CaseIterable {
    /// The patient, by their own key.
    case patient
    /// Whoever speaks for the patient, by their own key.
    case guardian
    /// Two of the staff: one wrote down what the patient said, the other one was there.
    case witnessed
    case staff
    /// The privacy officer, who names the statute.
    case officer
    /// The member's node, for a basis derived from a record such as a referral.
    case node

    /// The kinds of basis that this capacity may open.
    package var kinds: [AccessRule.Kind] {
        switch self {
        case .patient, .guardian, .witnessed: [.consent, .objection]
        case .staff, .node: [.relationship, .order]
        case .officer: [.duty]
        }
    }

    /// Whether the transaction's signers have this capacity at the author's member.
    func isHeld(by authority: Authority) -> Bool {
        func isMet(_ policy: SignaturePolicy, alone: Bool = false) -> Bool {
            let signers = authority.signers.filter { !alone || $0.person == authority.author }
            return policy.isMet(by: signers, at: authority.member)
        }
        return switch self {
        case .patient: isMet(.role(.patient), alone: true)
        case .guardian: isMet(.role(.guardian), alone: true)
        case .witnessed: isMet(.outOf(2, [Records.policy, Records.policy]))
        case .staff: isMet(Sharing.policy)
        case .officer: isMet(.role(.privacyOfficer))
        case .node: authority.author == authority.node
        }
    }
}
