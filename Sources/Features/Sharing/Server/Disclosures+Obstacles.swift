import AccessPolicy
import Consent
import Contracts
import FoundationEssentials
import LedgerCore
import LedgerRuntime
import NodeSupport
package import RecordStore
import Vault
import VaultSharing

/// What a patient's labels, objections and consents say about a disclosure.
extension Disclosures {
    /// What keeps one of this member's records from a disclosure's audience; `nil` if it may go.
    package func obstacle(to found: FoundRecord, in disclosure: Disclosure) throws
        -> Disclosure.Obstacle?
    {
        guard disclosure.ground != .required else { return nil }
        let (data, member) = (found.data, disclosure.member)
        let rules = try data.subject.map { try self.rules(of: $0, for: disclosure) } ?? []
        // What a patient says of a member's staff holds for this audience too.
        let staff = AccessCaller(
            person: member, member: member, roles: [.practitioner], attributes: [])
        var question = AccessQuestion(
            staff, disclosure.purpose, .read, record: data.record, custodian: access.member,
            timeMs: access.clock())
        (question.sensitivity, question.dataMs) = (data.sensitivity, data.dataMs)
        if rules.contains(where: \.namesContexts) {
            question.contexts = try records.contexts(of: data)
        }
        var house = PolicyEnvironment(member: member)
        house.restricted = .all
        let steps: [AccessStep] = [.objection, .consent, .restriction]
        switch Access.decide(question, at: house, under: rules, steps: steps).step {
        case .objection: return .objection
        case .consent: return nil
        case nil where disclosure.ground == .agreement: return nil
        default: return .needsConsent
        }
    }

    /// The patient's consents to that audience, and the objections of all her Patients here.
    private func rules(of subject: Identifier, for disclosure: Disclosure) throws -> [AccessRule] {
        let (patients, member) = (try patients(subject), disclosure.member)
        let links = access.services.all((any PatientLinkSource).self).first { $0.mayHaveLinks }
        let linked = try patients.flatMap { try links?.linked(to: $0) ?? [] }
            .filter { $0.member == access.member }
            .compactMap { try records.index.subject(of: $0.record) }
        let objections = try Set([subject] + linked).flatMap {
            try access.rules.objections(of: $0, to: member, for: Choice([disclosure.purpose]))
        }
        let given = patients.flatMap { access.consents.given(about: $0) }
        return try objections + given.compactMap { try consent($0, to: disclosure) }
    }

    /// A consent for the audience or for all staff there, as a rule for all staff there.
    private func consent(_ id: Digest, to disclosure: Disclosure) throws -> AccessRule? {
        guard let basis = try access.state.basis(id), basis.endedBy.isEmpty,
            basis.opened.kind == AccessRule.Kind.consent.rawValue,
            Identifier(basis.opened.grantee) == disclosure.member,
            let terms = try records.vault.keystore.shareTerms(basis.opened.terms),
            terms.provision.whom == nil || terms.provision.whom == disclosure.audience.whom,
            var rule = AccessRule(id, basis.opened, terms)
        else { return nil }
        rule.provision.whom = .anyone
        for place in rule.exceptions.indices { rule.exceptions[place].whom = .anyone }
        return rule
    }
}

extension AccessControl {
    /// An objection that was lost with a backup may be any patient's.
    ///
    /// - Throws: `NodeError.unavailable` while one is in force.
    func requireAllObjections(for kind: String, atMs now: UInt64) throws {
        for id in shares.lost {
            guard let basis = try state.basis(id), !basis.isOver(atMs: now),
                basis.opened.kind == AccessRule.Kind.objection.rawValue
            else { continue }
            throw NodeError(
                .unavailable,
                "\(kind) sharing is suspended because an objection was lost in a "
                    + "restore; have the patient repeat it, then end the lost one: \(id)"
            )
        }
    }
}
