import Contracts
import LedgerCore

/// The decision once more, written from docs/reference/access-rules.md alone: one sentence of the
/// page after the other, and nothing in common with the product's but the types. Keep it so: where
/// the page does not suffice, mend the page.
struct PlainDecision {
    let question: AccessQuestion
    let house: PolicyEnvironment
    let rules: [AccessRule]

    struct Answer: Equatable {
        let isPermitted: Bool
        let step: String
        let helps: [AccessDecision.Missing]
    }

    func answer() -> Answer {
        if !question.isInScope { return no("scope", []) }
        if permits(.emergency) { return yes("emergency") }
        let isOthers = question.custodian != house.member
        if isOthers, !house.isCurrent { return no("stale-ledger", [.emergency]) }
        if permits(.duty) { return yes("duty") }
        if question.isOwn, question.operation != .write { return yes("own") }
        if question.roleFit != .within, !isNamed,
            question.roleFit != .withOrder || !permits(.order)
        {
            return no("role", [.consent, .emergency])
        }
        if permits(.order) { return yes("order") }
        for rule in rules where isForbidden(by: rule) { return no("objection", [.emergency]) }
        if permits(.consent) { return yes("consent") }
        if isOthers {
            if question.sensitivity != .none { return no("restriction", [.consent, .emergency]) }
        } else if share(question.sensitivity, house.restricted) {
            return no("restriction", [.consent, .emergency])
        }
        for rule in rules where isLeftOut(by: rule) {
            return no("restriction", [.consent, .emergency])
        }
        let takesConsent = isOthers && house.model == .optIn
        if !takesConsent, permits(.relationship) { return yes("relationship") }
        switch house.model {
        case .optIn: break
        case .optOut: if permits(.share) { return yes("share") }
        case .relationship:
            if question.isTreating, permits(.share) { return yes("share") }
        }
        if !isOthers, !house.needsRelationship, isStaff(of: house.member) {
            return yes("own-care")
        }
        if !isOthers, question.isAboutNobody, isStaff(of: house.member) { return yes("own-care") }
        return no("", takesConsent ? [.consent] : [.relationship, .consent])
    }

    private func yes(_ step: String) -> Answer { Answer(isPermitted: true, step: step, helps: []) }

    private func no(_ step: String, _ helps: [AccessDecision.Missing]) -> Answer {
        Answer(isPermitted: false, step: step, helps: helps)
    }

    // MARK: What a basis says

    /// In a consent, in person or by a role; in an order, by a role.
    private var isNamed: Bool {
        let naming = rules.filter { rule in
            if case .people = rule.provision.whom { return rule.kind == .consent }
            if case .role = rule.provision.whom { return true }
            return false
        }
        let named = PlainDecision(question: question, house: house, rules: naming)
        return named.permits(.consent) || named.permits(.order)
    }

    private func permits(_ kind: AccessRule.Kind) -> Bool {
        for rule in rules where rule.kind == kind {
            if isInForce(rule), reaches(rule.provision) {
                var isLeftOut = false
                for exception in rule.exceptions where touches(exception) { isLeftOut = true }
                if !isLeftOut { return true }
            }
        }
        return false
    }

    private func isForbidden(by rule: AccessRule) -> Bool {
        if !isInForce(rule) { return false }
        if rule.kind == .objection {
            if !touches(rule.provision) { return false }
            for exception in rule.exceptions where reaches(exception) { return false }
            return true
        }
        if rule.kind == .consent, speaks(rule.provision, forbids: false) {
            for exception in rule.exceptions where touches(exception) { return true }
        }
        return false
    }

    /// What a consent to read for treatment leaves out is so for all else, too.
    private func isLeftOut(by rule: AccessRule) -> Bool {
        if rule.kind != .consent { return false }
        if !rule.provision.purposes.contains(.treat) { return false }
        if !rule.provision.operations.contains(.read) { return false }
        var whole = rule
        whole.provision.purposes = .all
        whole.provision.operations = .all
        return isForbidden(by: whole)
    }

    private func isInForce(_ rule: AccessRule) -> Bool {
        if question.timeMs < rule.fromMs { return false }
        if rule.untilMs > 0, question.timeMs >= rule.untilMs { return false }
        if share(rule.untouched, question.sensitivity) { return false }
        return isAmong(rule.records, rule.contexts)
    }

    /// Where it names some, it is about these alone: by themselves, or by their visit or author.
    private func isAmong(_ records: [Identifier], _ contexts: [Identifier]) -> Bool {
        if records.isEmpty, contexts.isEmpty { return true }
        for record in records where record == question.record { return true }
        for one in question.contexts where contexts.contains(one) { return true }
        return false
    }

    /// As far as something that permits: all of the record's classes are named, or are parts of one
    /// that is.
    private func reaches(_ provision: AccessRule.Provision) -> Bool {
        for one in Sensitivity.allCases where question.sensitivity.contains(one) {
            if provision.sensitivity.contains(one) { continue }
            if isPart(one), provision.sensitivity.contains(.sud) { continue }
            return false
        }
        return speaks(provision, forbids: false)
    }

    /// As far as something that forbids: one class is enough, and no class means all data.
    private func touches(_ provision: AccessRule.Provision) -> Bool {
        if provision.sensitivity != .none, !share(provision.sensitivity, question.sensitivity) {
            return false
        }
        return speaks(provision, forbids: true)
    }

    /// Whether data of some classes may be what others are about.
    private func share(_ left: Choice<Sensitivity>, _ right: Choice<Sensitivity>) -> Bool {
        for one in Sensitivity.allCases where left.contains(one) {
            if right.contains(one) { return true }
            if isPart(one), right.contains(.sud) { return true }
            if one == .sud, right.contains(.ethud) || right.contains(.opioidud) { return true }
        }
        return false
    }

    private func isPart(_ one: Sensitivity) -> Bool { one == .ethud || one == .opioidud }

    private func speaks(_ provision: AccessRule.Provision, forbids: Bool) -> Bool {
        if !provision.purposes.contains(question.purpose) { return false }
        if !provision.operations.contains(question.operation) { return false }
        if !isAmong(provision.records, provision.contexts) { return false }
        if question.isTimeless {
            let isOfSomeDays = provision.dataFromMs != .min || provision.dataUntilMs != .max
            if forbids, isOfSomeDays { return false }
        } else {
            if question.dataMs < provision.dataFromMs { return false }
            if question.dataMs > provision.dataUntilMs { return false }
        }
        let caller = question.caller
        switch provision.whom {
        case .anyone: return true
        case .staff(let member): return isStaff(of: member)
        case .people(let people): return people.contains(caller.person)
        case .role(let role, let member):
            return caller.member == member && caller.roles.contains(role)
        case .attribute(let attribute, let member):
            return caller.member == member
                && caller.attributes.contains("\(attribute.name)=\(attribute.value)")
        case .team(let team, let member):
            return caller.member == member && caller.teams.contains(team)
        }
    }

    private func isStaff(of member: Identifier) -> Bool {
        if question.caller.member != member { return false }
        for role in question.caller.roles {
            switch role {
            case .practitioner, .nurse, .registrationClerk, .laboratoryTechnician, .radiographer,
                .pharmacist:
                return true
            case .administrator, .insurerOfficer, .researcher, .auditor, .privacyOfficer, .patient,
                .guardian, .supplyChainOfficer:
                break
            }
        }
        return false
    }
}
