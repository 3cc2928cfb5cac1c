import Contracts
import LedgerCore
import TestSupport

/// Questions, houses and rules of few values, so that all their combinations can be tried.
struct AccessSpace {
    static let here = identifier(1)
    static let elsewhere = identifier(2)
    static let nurse = AccessCaller(
        person: identifier(3), member: here, roles: [.nurse], attributes: ["unit=icu"])
    static let auditor = AccessCaller(
        person: identifier(4), member: here, roles: [.auditor], attributes: [])
    static let visitor = AccessCaller(
        person: identifier(5), member: elsewhere, roles: [.practitioner], attributes: [])
    private static let record = identifier(6)
    private static let nowMs: UInt64 = 3

    /// What can be so of a rule.
    enum Variant: CaseIterable { case plain, sensitive, over, leavingOut, othersAlone }

    var houses: [PolicyEnvironment] = []
    var questions: [AccessQuestion] = []
    /// None, each rule alone, and each two of them.
    var ruleSets: [[AccessRule]] = [[]]

    init(_ models: [PolicyEnvironment.Model], _ variants: [Variant]) {
        for model in models {
            for bits in 0..<8 {
                var house = PolicyEnvironment(member: AccessSpace.here)
                house.model = model
                house.needsRelationship = bits & 1 != 0
                house.isCurrent = bits & 2 != 0
                house.restricted = Choice(bits & 4 != 0 ? [.ethud] : [])
                houses.append(house)
            }
        }
        for caller in [AccessSpace.nurse, AccessSpace.auditor, AccessSpace.visitor] {
            for bits in 0..<32 {
                var question = AccessQuestion(
                    caller, .treat, bits & 1 != 0 ? .read : .write, record: AccessSpace.record,
                    custodian: bits & 2 != 0 ? AccessSpace.here : AccessSpace.elsewhere,
                    timeMs: AccessSpace.nowMs)
                // Both values occur with all the rest that matters, and the space stays as small.
                question.isAboutNobody = question.operation == .write
                question.isTreating = question.operation == .read
                question.isInScope = bits & 4 != 0
                question.isOwn = bits & 8 != 0
                question.sensitivity = Choice(bits & 16 != 0 ? [.sud] : [])
                questions.append(question)
                if caller == AccessSpace.nurse, bits & 0b10111 == 0b00111 {
                    question.roleFit = .beyond
                    questions.append(question)
                }
            }
        }
        let rules = AccessRule.Kind.allCases.flatMap { kind in
            variants.map { AccessSpace.rule(kind, $0) }
        }
        for (place, rule) in rules.enumerated() {
            ruleSets.append([rule])
            ruleSets += rules[..<place].map { [$0, rule] }
        }
    }

    private static func rule(_ kind: AccessRule.Kind, _ variant: Variant) -> AccessRule {
        let whom = variant == .othersAlone ? elsewhere : here
        var rule = AccessRule(kind, source: .zero, .init(.staff(of: whom)))
        switch variant {
        case .plain, .othersAlone: break
        case .sensitive: rule.provision.sensitivity = Choice([.sud])
        case .over: rule.untilMs = nowMs
        case .leavingOut:
            rule.exceptions = [.init(.anyone)]
            rule.exceptions[0].sensitivity = Choice([.ethud])
        }
        return rule
    }

    /// Calls for each combination until one is taken.
    func contains(
        where isWanted: (AccessQuestion, PolicyEnvironment, [AccessRule]) -> Bool
    ) -> Bool {
        ruleSets.contains { rules in
            houses.contains { house in questions.contains { isWanted($0, house, rules) } }
        }
    }
}

/// Rules and questions with something in each of their fields.
struct RandomAccess {
    var random: SeededGenerator

    private mutating func pick<Element>(_ elements: [Element]) -> Element {
        elements[Int.random(in: 0..<elements.count, using: &random)]
    }

    private mutating func choice<Word: AccessWord>(_ words: [Word]) -> Choice<Word> {
        Choice(words.filter { _ in Bool.random(using: &random) })
    }

    mutating func question() -> AccessQuestion {
        var question = AccessQuestion(
            pick([AccessSpace.nurse, AccessSpace.auditor, AccessSpace.visitor]),
            pick([.treat, .hresch]), pick([.read, .write, .export]),
            record: identifier(pick([6, 7])),
            custodian: pick([AccessSpace.here, AccessSpace.elsewhere]), timeMs: pick([1, 2, 3]))
        question.isTimeless = pick([true, false])
        question.isAboutNobody = pick([true, false])
        question.sensitivity = choice([.psy, .sud, .ethud])
        question.dataMs = pick([1, 2, 3])
        question.caller.teams = pick([[], [identifier(10)]])
        question.isTreating = pick([true, false])
        question.roleFit = pick([.within, .within, .within, .withOrder, .beyond])
        question.contexts = pick([[], [identifier(12)], [identifier(12), identifier(13)]])
        return question
    }

    mutating func rule() throws -> AccessRule {
        let kind = pick(AccessRule.Kind.allCases)
        var rule = AccessRule(
            kind, source: leaf(Int.random(in: 0..<100, using: &random)), try provision())
        rule.fromMs = pick([0, 0, 2])
        rule.untilMs = pick([0, 0, 2, 3])
        rule.records = pick([[], [], [identifier(6)], [identifier(7), identifier(8)]])
        rule.untouched = pick([.none, .none, Choice([.psy])])
        rule.contexts = pick([[], [], [identifier(13)]])
        for _ in 0..<pick([0, 0, 1, 2]) {
            var exception = try provision()
            exception.records = pick([[], [identifier(6)], [identifier(7), identifier(8)]])
            exception.contexts = pick([[], [identifier(12), identifier(14)]])
            rule.exceptions.append(exception)
        }
        return rule
    }

    private mutating func provision() throws -> AccessRule.Provision {
        guard let unit = Attribute(name: "unit", value: "icu") else { throw Refusal(.malformed) }
        let member = pick([AccessSpace.here, AccessSpace.elsewhere])
        let people = [AccessSpace.nurse.person, AccessSpace.visitor.person, identifier(9)]
        var provision = AccessRule.Provision(
            pick([
                .anyone, .staff(of: member), .people([pick(people), identifier(9)]),
                .role(pick([.nurse, .auditor, .practitioner]), at: member),
                .attribute(unit, at: member), .team(identifier(pick([10, 11])), at: member),
            ]))
        if pick([true, false]) { provision.purposes = choice([.treat, .hresch]) }
        if pick([true, false]) { provision.operations = choice([.read, .write, .export]) }
        provision.sensitivity = choice([.psy, .sud, .ethud])
        provision.dataFromMs = pick([.min, .min, 2, 3])
        provision.dataUntilMs = pick([.max, .max, 1, 2])
        return provision
    }
}
