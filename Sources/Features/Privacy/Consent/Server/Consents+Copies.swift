package import CairnKit
import FoundationEssentials

extension Consents {
    /// Most cached rules of shares, some 200 bytes each.
    private static let othersMax = 4_096

    /// The rules by which another member lets this one's staff access a copy: that of the share
    /// which brought it, and those of the same patient's other current consents and legal duties.
    package func rules(
        of data: AccessedData, under id: Digest, _ share: WireShareState
    ) throws -> [AccessRule] {
        var own = try rule(id, share).ofWhatCame
        // The patient objects to this member.
        if shares.isWithheld(id) { own.untilMs = 1 }
        let now = clock()
        guard let subject = data.subject, !share.isOver(atMs: now) else { return [own] }
        let others = shares.bases(about: subject).filter { other, basis in
            other != id && basis.custodian == share.custodian && !basis.isOver(atMs: now)
                && !shares.isWithheld(other)
        }
        let permits = try [own] + others.map { try rule($0.id, $0.share) }
        return permits + shares.objections(beside: permits, atMs: now)
    }

    private func rule(_ id: Digest, _ share: WireShareState) throws -> AccessRule {
        var rule = try copyRules.withLock { $0[id] } ?? read(id, share)
        // A guardian's consent may end earlier than the ledger says.
        let ends = [share.untilMs, rule.kind == .consent ? rule.untilMs : 0].filter { $0 != 0 }
        rule.untilMs = share.endedBy.isEmpty ? ends.min() ?? 0 : 1
        return rule
    }

    private func read(_ id: Digest, _ share: WireShareState) throws -> AccessRule {
        let rule: AccessRule
        if let basis = try records.state.basis(id) {
            guard let terms = try keystore.shareTerms(share.terms),
                let found = AccessRule(id, basis.opened, terms)
                // Terms that this release does not understand permit nothing to anybody.
            else { return AccessRule(.consent, source: id, AccessRule.Provision(.people([]))) }
            rule = found
        } else if share.isByEmergency, let person = Identifier(share.opener) {
            rule = AccessRule(emergency: id, by: person, untilMs: share.untilMs)
        } else {
            var provision = AccessRule.Provision(.staff(of: member))
            provision.purposes = share.purposes
            var shared = AccessRule(.share, source: id, provision)
            // Until its terms arrive, the share covers only the copies that it brought.
            guard let terms = try keystore.shareTerms(share.terms) else { return shared }
            shared.records = terms.records.compactMap { Identifier($0) }
            if let requester = Identifier(terms.provision.person) {
                shared.provision.whom = .people([requester])
            }
            rule = shared
        }
        copyRules.withLock { known in
            if known.count >= Consents.othersMax { known.removeAll() }
            known[id] = rule
        }
        return rule
    }
}
