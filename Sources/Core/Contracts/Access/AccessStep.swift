import LedgerCore

/// The steps of an access decision, in order: the first with a verdict decides. The raw values
/// appear in audit events. See docs/reference/access-rules.md.
package enum AccessStep: String, Sendable, CaseIterable {
    case scope, emergency
    case currency = "stale-ledger"
    case duty, own, role, order, objection, consent, restriction, relationship, share
    case ownCare = "own-care"
}

/// Who may do what with whose records: one pure function for every route and every row.
package enum Access {
    /// Decides one access request.
    ///
    /// - Parameters:
    ///   - rules: all rules for the patient. Their order only picks which permitting rule is
    ///     reported.
    ///   - steps: the steps to run; suspended callers, for example, get only a subset.
    package static func decide(
        _ question: AccessQuestion, at house: PolicyEnvironment, under rules: [AccessRule],
        steps: [AccessStep] = AccessStep.allCases
    ) -> AccessDecision {
        var rules = rules
        if question.isTimeless, rules.contains(where: { $0.hasPeriod }) {
            rules = rules.compactMap(\.timeless)
        }
        // Most rules do not apply, so filter once instead of at each step.
        let places = rules.indices.filter { rules[$0].isFor(question) }
        for step in steps {
            switch step.verdict(question, house, rules, places) {
            case .silent: continue
            case .permit(let source):
                return AccessDecision(isPermitted: true, step: step, source: source, missing: [])
            case .refuse(let missing):
                return AccessDecision(
                    isPermitted: false, step: step, source: nil, missing: missing)
            }
        }
        let isAbroad = question.custodian != house.member
        let missing: [AccessDecision.Missing] =
            isAbroad && house.model == .optIn ? [.consent] : [.relationship, .consent]
        return AccessDecision(isPermitted: false, step: nil, source: nil, missing: missing)
    }
}

private enum Verdict {
    case silent
    case permit(Digest?)
    case refuse([AccessDecision.Missing])
}

extension AccessStep {
    fileprivate func verdict(
        _ question: AccessQuestion, _ house: PolicyEnvironment, _ rules: [AccessRule],
        _ places: [Int]
    ) -> Verdict {
        // Use indices, because copying a rule costs more than evaluating it.
        func by(_ kind: AccessRule.Kind) -> Verdict {
            let place = places.first {
                rules[$0].kind == kind && rules[$0].permits(question)
            }
            return place.map { .permit(rules[$0].source) } ?? .silent
        }
        let isAbroad = question.custodian != house.member
        switch self {
        case .scope: return question.isInScope ? .silent : .refuse([])
        case .emergency: return by(.emergency)
        case .currency: return isAbroad && !house.isCurrent ? .refuse([.emergency]) : .silent
        case .duty: return by(.duty)
        case .own: return question.isOwn && question.operation != .write ? .permit(nil) : .silent
        case .role:
            guard question.roleFit != .within else { return .silent }
            let isExcepted = places.contains { place in
                let isEnough =
                    switch (rules[place].kind, rules[place].provision.whom) {
                    case (.consent, .people), (.consent, .role), (.order, .role): true
                    case (.order, _): question.roleFit == .withOrder
                    default: false
                    }
                return isEnough && rules[place].permits(question)
            }
            return isExcepted ? .silent : .refuse([.consent, .emergency])
        case .order: return by(.order)
        case .objection:
            let isForbidden = places.contains {
                rules[$0].mayForbid && rules[$0].forbids(question)
            }
            return isForbidden ? .refuse([.emergency]) : .silent
        case .consent: return by(.consent)
        case .restriction:
            let isHidden =
                isAbroad
                ? !question.sensitivity.isEmpty
                : question.sensitivity.isForbidden(by: house.restricted)
            let isLeftOut = rules.indices.contains {
                rules[$0].mayForbid && rules[$0].leavesOut(question)
            }
            return isHidden || isLeftOut ? .refuse([.consent, .emergency]) : .silent
        case .relationship:
            // Staff open relationships, so under opt-in they do not replace the patient's consent.
            return isAbroad && house.model == .optIn ? .silent : by(.relationship)
        case .share:
            let isEnough =
                house.model == .optOut || house.model == .relationship && question.isTreating
            return isEnough ? by(.share) : .silent
        case .ownCare:
            let isOwnStaff = question.caller.member == house.member && question.caller.isStaff
            let isEnough = !house.needsRelationship || question.isAboutNobody
            return !isAbroad && isOwnStaff && isEnough ? .permit(nil) : .silent
        }
    }
}
