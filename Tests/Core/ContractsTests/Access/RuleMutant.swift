import Contracts

/// Mistakes in how the decision reads a rule, or what it is asked about. Each is made by changing
/// what it reads: so the rule says what a program with the mistake would take it for.
enum RuleMutant: CaseIterable {
    case endIsNever, lastMomentCounts, startIsAlways, recordsAreAll
    case anyPurpose, anyOperation, anyDay, lastDayIsOver
    case oneClassIsEnough, objectionNeedsClass, exceptionIsForAllClasses, exceptionIsForAllRecords
    case noExceptions, nothingIsUntouched, contextsAreNone, exceptedContextsAreNone
    case rolesOfAnyMember, attributesOfAnyMember, anyTeam
    case whatHasNoTimeHasDays, nobodyIsTreated

    func spoil(_ question: inout AccessQuestion) {
        if self == .whatHasNoTimeHasDays { question.isTimeless = false }
        if self == .nobodyIsTreated { question.isAboutNobody = false }
    }

    func spoil(_ rule: inout AccessRule, _ question: AccessQuestion) {
        let asked = question.sensitivity
        switch self {
        case .endIsNever: rule.untilMs = 0
        case .lastMomentCounts: if rule.untilMs > 0 { rule.untilMs += 1 }
        case .startIsAlways: rule.fromMs = 0
        case .recordsAreAll: rule.records = []
        case .anyPurpose: rule.provision.purposes = .all
        case .anyOperation: rule.provision.operations = .all
        case .anyDay:
            rule.provision.dataFromMs = .min
            rule.provision.dataUntilMs = .max
        case .lastDayIsOver:
            if rule.provision.dataUntilMs < .max { rule.provision.dataUntilMs -= 1 }
        case .oneClassIsEnough:
            if rule.provision.sensitivity.meets(asked) {
                rule.provision.sensitivity.bits |= asked.bits
            }
        case .objectionNeedsClass:
            if rule.kind == .objection, rule.provision.sensitivity.isEmpty {
                rule.provision.whom = .people([])
            }
        case .exceptionIsForAllClasses:
            for place in rule.exceptions.indices { rule.exceptions[place].sensitivity = .none }
        case .exceptionIsForAllRecords:
            for place in rule.exceptions.indices { rule.exceptions[place].records = [] }
        case .noExceptions: rule.exceptions = []
        case .nothingIsUntouched: rule.untouched = .none
        case .contextsAreNone: rule.contexts = []
        case .exceptedContextsAreNone:
            for place in rule.exceptions.indices { rule.exceptions[place].contexts = [] }
        case .rolesOfAnyMember, .attributesOfAnyMember, .anyTeam:
            rule.provision.whom = spoiled(rule.provision.whom, question.caller)
        case .whatHasNoTimeHasDays, .nobodyIsTreated: break
        }
    }

    private func spoiled(
        _ whom: AccessRule.Whom, _ caller: AccessCaller
    ) -> AccessRule.Whom {
        switch (self, whom) {
        case (.rolesOfAnyMember, .role(let role, _)): .role(role, at: caller.member)
        case (.attributesOfAnyMember, .attribute(let attribute, _)):
            .attribute(attribute, at: caller.member)
        case (.anyTeam, .team(let team, let member)):
            .team(caller.teams.first ?? team, at: member)
        default: whom
        }
    }
}
