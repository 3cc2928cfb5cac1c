import CairnKit

/// A patient's objection, or an exception in their consent, that speaks against research.
///
/// It keeps the whole patient out, also where it is about some of their records only.
struct ResearchObjection: Sendable {
    let subject: Identifier
    private let rule: AccessRule

    /// `nil` for a basis that is over, another member's, or silent on research.
    init?(_ id: Digest, _ basis: WireBasisState, _ access: AccessControl) throws {
        guard basis.opened.isPatientsWord, basis.endedBy.isEmpty,
            Identifier(basis.custodian) == access.member,
            let terms = try access.records.vault.keystore.shareTerms(basis.opened.terms),
            let rule = AccessRule(id, basis.opened, terms),
            rule.kind == .objection
                ? rule.provision.purposes.contains(.hresch)
                : rule.exceptions.contains(where: \.namesResearch),
            let subject = try Identifier(terms.patient).flatMap(access.records.index.subject(of:))
        else { return nil }
        self.subject = subject
        self.rule = rule
    }

    /// An objection that names research applies to every study. One for all purposes applies only
    /// to the studies of those whom it names: excluding one doctor says nothing about research.
    func holds(against study: Study?, atMs nowMs: UInt64) -> Bool {
        guard rule.isInForce(atMs: nowMs) else { return false }
        if rule.kind == .consent || rule.provision.namesResearch { return true }
        switch rule.provision.whom {
        case .anyone, .role(.researcher, _): return true
        case .staff(let member): return member == study?.sponsor
        case .people(let people): return people.contains { $0 == study?.researcher }
        case .role, .attribute, .team: return false
        }
    }
}

extension AccessRule.Provision {
    fileprivate var namesResearch: Bool { purposes != .all && purposes.contains(.hresch) }
}
