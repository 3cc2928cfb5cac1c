import LedgerCore

/// In which capacity somebody opens a basis or ends one: the stamps that it takes, and what they
/// may speak of. The raw values stand on the ledger.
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
    /// A node of the member: what records say already, such as a referral.
    case node

    /// What may be opened so.
    package var kinds: [AccessRule.Kind] {
        switch self {
        case .patient, .guardian, .witnessed: [.consent, .objection]
        case .staff, .node: [.relationship, .order]
        case .officer: [.duty]
        }
    }

    /// Whether those who stand behind a transaction act in this capacity, at the author's member.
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
