import Contracts
import Foundation
import LedgerCore
import TestSupport
import Testing

/// Compares the access decision with a reference implementation written from the documentation, and
/// the documentation with the code.
@Suite("The access decision") struct DecisionTests {
    private static func answer(_ decision: AccessDecision) -> PlainDecision.Answer {
        PlainDecision.Answer(
            isPermitted: decision.isPermitted, step: decision.step?.rawValue ?? "",
            helps: decision.missing)
    }

    /// Whether the product says the same as the page; `steps` are those of a mistake.
    private static func agree(
        _ question: AccessQuestion, _ house: PolicyEnvironment, _ rules: [AccessRule],
        steps: [AccessStep] = AccessStep.allCases
    ) -> Bool {
        let decision = Access.decide(question, at: house, under: rules, steps: steps)
        return answer(decision)
            == PlainDecision(question: question, house: house, rules: rules).answer()
    }

    /// Half a million combinations for each model.
    @Test(arguments: PolicyEnvironment.Model.allCases)
    func decisionMatchesTheDocumentedRules(_ model: PolicyEnvironment.Model) {
        let space = AccessSpace([model], AccessSpace.Variant.allCases)
        let differs = space.contains { question, house, rules in
            guard !DecisionTests.agree(question, house, rules) else { return false }
            Issue.record("\(question) at \(house) under \(rules)")
            return true
        }
        #expect(!differs)
    }

    /// Purposes, days, windows, records, people, roles, attributes, and exceptions with all of it.
    @Test func everyFieldOfARuleCounts() throws {
        var access = RandomAccess(random: SeededGenerator(announcing: #function))
        var permitted = 0
        for _ in 0..<30_000 {
            let rules = try (0..<3).map { _ in try access.rule() }
            let question = access.question()
            var house = PolicyEnvironment(member: AccessSpace.here)
            house.needsRelationship = true
            try #require(
                DecisionTests.agree(question, house, rules), "\(question) under \(rules)")
            if Access.decide(question, at: house, under: rules).isPermitted { permitted += 1 }
        }
        #expect((1_000..<29_000).contains(permitted))
    }

    /// A person excluded by `cairn consent give --except` gets no access through their role,
    /// whatever the purpose of use. Only another consent can grant it.
    @Test func consentExceptionAppliesToEveryPurpose() {
        var consent = AccessRule(.consent, source: .zero, .init(.staff(of: AccessSpace.here)))
        consent.provision.purposes = Choice([.treat, .etreat])
        consent.provision.operations = Choice([.read])
        consent.exceptions = [.init(.people([AccessSpace.nurse.person]))]
        var other = AccessRule(.consent, source: .zero, .init(.staff(of: AccessSpace.here)))
        other.provision.purposes = Choice([.hoperat])
        let house = PolicyEnvironment(member: AccessSpace.here)
        for (purpose, operation, isHelped) in [
            (.treat, .read, false), (.treat, .export, false), (.hoperat, .read, true),
        ] as [(PurposeOfUse, AccessOperation, Bool)] {
            let question = AccessQuestion(
                AccessSpace.nurse, purpose, operation, record: AccessSpace.elsewhere,
                custodian: AccessSpace.here, timeMs: 1)
            #expect(Access.decide(question, at: house, under: []).isPermitted)
            #expect(!Access.decide(question, at: house, under: [consent]).isPermitted)
            let both = Access.decide(question, at: house, under: [consent, other])
            #expect(both.isPermitted == isHelped, "\(purpose) \(operation)")
        }
    }

    /// Each mistake in the order of the steps shows somewhere.
    @Test(arguments: AccessStep.allCases.indices)
    func aMissingOrMisplacedStepIsFound(_ place: Int) {
        let space = AccessSpace([.relationship], [.plain, .sensitive])
        var missing = AccessStep.allCases
        missing.remove(at: place)
        #expect(space.contains { !DecisionTests.agree($0, $1, $2, steps: missing) })
        guard place > 0 else { return }
        var swapped = AccessStep.allCases
        swapped.swapAt(place - 1, place)
        #expect(space.contains { !DecisionTests.agree($0, $1, $2, steps: swapped) })
    }

    /// Each mistake in what a rule says shows somewhere, too.
    @Test(arguments: RuleMutant.allCases)
    func aMisreadRuleIsFound(_ mutant: RuleMutant) throws {
        var access = RandomAccess(random: SeededGenerator(seed: 1))
        var house = PolicyEnvironment(member: AccessSpace.here)
        house.needsRelationship = true
        for _ in 0..<30_000 {
            let rules = try (0..<3).map { _ in try access.rule() }
            let question = access.question()
            var read = question
            var misread = rules
            mutant.spoil(&read)
            for place in misread.indices { mutant.spoil(&misread[place], question) }
            let decision = Access.decide(read, at: house, under: misread)
            let plain = PlainDecision(question: question, house: house, rules: rules)
            if DecisionTests.answer(decision) != plain.answer() { return }
        }
        Issue.record("nothing shows \(mutant)")
    }

    /// So an index may leave out what speaks to others, and give the rest in any order.
    @Test func othersRulesAndTheirOrderChangeNothing() {
        let space = AccessSpace([.relationship], [.plain, .leavingOut, .othersAlone])
        let differs = space.contains { question, house, rules in
            let whole = Access.decide(question, at: house, under: rules)
            let concerning = rules.reversed().filter { $0.concerns(question.caller) }
            let part = Access.decide(question, at: house, under: concerning)
            return DecisionTests.answer(whole) != DecisionTests.answer(part)
        }
        #expect(!differs)
    }

    @Test func thePageHasTheStepsInTheirOrder() throws {
        let root = URL(filePath: #filePath).resolvingSymlinksInPath().deletingLastPathComponent()
            .appending(path: "../../../..").standardizedFileURL
        let page = try String(
            contentsOf: root.appending(path: "docs/reference/access-rules.md"), encoding: .utf8)
        let section = try #require(
            page.split(separator: "\n## ").first { $0.hasPrefix("The steps") })
        let steps = section.split(separator: "\n").compactMap { line -> String? in
            line.hasPrefix("| `") ? String(line.split(separator: "`")[1]) : nil
        }
        #expect(steps == AccessStep.allCases.map(\.rawValue))
    }
}
