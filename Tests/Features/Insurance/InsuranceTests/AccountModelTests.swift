import FHIR
import TestSupport
import Testing

@testable import ClaimRules
@testable import Insurance
@testable import NodeTestSupport

/// Random histories of a policy, compared with `AccountModel`.
@Suite(.features) struct AccountModelTests {
    private typealias Shares = AccountModel.Shares

    @Test func theRulesAgreeWithTheModelHoweverLinesAreSplitAndListed() async throws {
        for await seeded in Soak.cases(usual: 200, long: 50_000, pinned: 1) {
            var random = seeded.random
            let history = AccountHistory(isOrderFree: false, using: &random)
            let story = "\(seeded)\n\(history)"
            let whole = try adjudicate(history, seeded)
            let byLine = try adjudicate(history.splitIntoLines(using: &random), seeded)
            try #require(byLine == whole, "\(story)")
            guard history.terms.copay == 0 else { continue }
            let byClaim = try adjudicate(history.splitIntoClaims, seeded)
            try #require(byClaim.benefit == whole.benefit, "\(story)")
            try #require(byClaim.deductible == whole.deductible, "\(story)")
        }
    }

    /// Compares each claim with the model, and gives the sum of all.
    private func adjudicate(_ history: AccountHistory, _ seeded: SeededCase) throws -> Shares {
        let plan = try InsurancePlan(json: Array(history.terms.plan("random").utf8))
        var facts = try emptyAccount(history.terms)
        for (number, grant) in history.grants.enumerated() {
            let request = try content([grant.item], use: "preauthorization")
            let result = plan.adjudicate(request, facts, review: OfficerReview())
            facts.add(AccountEntry(id: "request \(number)", request, result))
        }
        var model = AccountModel(history.terms, grants: history.grants)
        var total = Shares()
        for (number, lines) in history.claims.enumerated() {
            var story: Comment { "at claim \(number) of \(seeded)\n\(history)" }
            let claim = try content(lines.map(\.item), use: "claim")
            let verdict = model.enter(lines)
            var result = plan.adjudicate(claim, facts)
            let waits = result.status == .pending
            try #require(waits ? verdict.mayWait : !verdict.mustWait, story)
            if waits { result = plan.adjudicate(claim, facts, review: OfficerReview()) }
            let shares = result.lines.map(Self.shares)
            try #require(shares == verdict.lines, story)
            try #require((result.status == .denied) == verdict.isDenied, story)
            for line in shares { total.add(line) }
            facts.add(AccountEntry(id: "claim \(number)", claim, result))
        }
        return total
    }

    private func emptyAccount(_ terms: AccountModel.Terms) throws -> ClaimFacts {
        var facts = ClaimFacts()
        facts.coverageStart = AccountHistory.date(terms.covered.lowerBound)
        facts.coverageEnd = AccountHistory.date(terms.covered.upperBound)
        facts.deathDay = terms.deathDay.map(AccountHistory.date)
        let visit = #"{"resourceType":"Encounter"\#(InsuranceStage.visit(of: "41"))}"#
        facts.citedRecords = [try JSONDocument(parsing: visit).root]
        return facts
    }

    private func content(_ items: [String], use: String) throws -> ClaimContent {
        let claim = InsuranceStage.claim(lines: items, use: use)
        return try ClaimContent(try JSONDocument(parsing: claim).root)
    }

    private static func shares(of line: LineOutcome) -> Shares {
        Shares(
            benefit: Int(line.benefit), deductible: Int(line.deductible), copay: Int(line.copay),
            uncovered: Int(line.uncovered), writtenOff: Int(line.writtenOff))
    }

    @Test func accountsOnNodesAgreeWithTheModelAfterReversals() async throws {
        try await InsuranceStage.with(["City Hospital", "Meridian"]) { stage in
            try await billBeyondThePolicysEnd(stage)
            try await billTwiceAndBeyondAnAuthorisation(stage)
            for await seeded in Soak.cases(usual: 3, long: 300, pinned: 1, seconds: 120) {
                var story = ["\(seeded)"]
                do {
                    try await play(seeded, on: stage, story: &story)
                } catch {
                    story.append("\(error)")
                    Testing.Issue.record("\(story.joined(separator: "\n"))")
                    return
                }
            }
        }
    }

    /// Bills, then pays and reverses at random. After each reversal the account must be as if only
    /// the claims that still stand had ever been sent.
    private func play(_ seeded: SeededCase, on stage: InsuranceStage, story: inout [String])
        async throws
    {
        var random = seeded.random
        let history = AccountHistory(isOrderFree: true, using: &random)
        let name = "case-\(seeded.number)"
        story.append("\(history)")
        var run = try await PolicyRun(
            stage, patient: name, plan: history.terms.plan(name),
            from: AccountHistory.date(history.terms.covered.lowerBound),
            to: AccountHistory.date(history.terms.covered.upperBound))
        for grant in history.grants { try await run.authorise(grant.item) }
        var model = AccountModel(history.terms, grants: history.grants)
        var standing: [(number: Int, answer: ClaimAnswer, lines: [AccountModel.Line])] = []
        for (number, lines) in history.claims.enumerated() {
            let answer = try await run.submit(lines.map(\.item))
            let verdict = model.enter(lines)
            let waits = answer.codes.first == "pending"
            try #require(waits ? verdict.mayWait : !verdict.mustWait, "\(number): \(answer.codes)")
            if waits { try await stage.officer.step(answer.path + "/decision") }
            standing.append((number, answer, lines))
        }
        try await compare(run, with: model)
        for _ in 0..<2 {
            if Int.random(in: 0..<3, using: &random) > 0 {
                story.append("all that is due is paid or refunded")
                try await run.settle()
            }
            let wrong = standing.remove(at: Int.random(in: standing.indices, using: &random))
            switch Int.random(in: 0..<4, using: &random) {
            case 0:
                story.append("claim \(wrong.number) is cancelled")
                try await run.cancel(wrong.answer)
            case 1:
                story.append("claim \(wrong.number) is set to entered-in-error")
                try await run.void(wrong.answer)
            default:
                let lines = wrong.lines.map { AccountHistory.corrected($0, using: &random) }
                story.append("claim \(wrong.number) becomes \(AccountHistory.words(of: lines))")
                let answer = try await run.submit(lines.map(\.item), correcting: wrong.answer)
                standing.append((wrong.number, answer, lines))
            }
            try await run.clearQueue()
            model = AccountModel(history.terms, grants: history.grants)
            for claim in standing { model.enter(claim.lines) }
            try await compare(run, with: model)
        }
        story.append("all that is due is paid or refunded")
        try await run.settle()
        try #require(run.cash == model.years[0].benefit + model.years[1].benefit)
        try await compare(run, with: model)
        try await run.requireAgreement()
    }

    private func compare(_ run: PolicyRun, with model: AccountModel) async throws {
        for (year, expected) in model.years.enumerated() {
            let day = AccountHistory.date(AccountModel.newYear - 1 + year)
            let used = try await run.used(on: day)
            try #require(used.benefit == expected.benefit, "on \(day)")
            try #require(used.deductible == expected.deductible, "on \(day)")
        }
        var paid = 0
        var due = 0
        for document in try await run.documents() {
            paid += try PolicyRun.cents(document.at("paid"))
            due += try PolicyRun.cents(document.at("due"))
        }
        let benefit = model.years[0].benefit + model.years[1].benefit
        try #require(paid == run.cash)
        try #require(paid + due == benefit)
    }

    // MARK: Fixed cases

    private static let plainPlan =
        #"{"id":"plain","currency":"USD","services":[{"code":"PHYSIO","priorAuthorisation":true}]}"#

    /// From a day in June until the tenth.
    private func june(_ code: String, from day: Int, units: Int, _ price: String) -> String {
        """
        "productOrService":{"coding":[{"code":"\(code)"}]},"quantity":{"value":\(units)},\
        "servicedPeriod":{"start":"2025-06-0\(day)","end":"2025-06-10"},\
        "net":{"value":\(price),"currency":"USD"}
        """
    }

    private func billBeyondThePolicysEnd(_ stage: InsuranceStage) async throws {
        var run = try await PolicyRun(
            stage, patient: "ended", plan: Self.plainPlan, from: "2025-01-01", to: "2025-06-03")
        for (code, units) in [("DAILY", 10), ("STAY", 1)] {
            let answer = try await run.submit([june(code, from: 1, units: units, "1000")])
            #expect(answer.codes.first == "pending" && answer.codes.contains("outside-coverage"))
            let seen = try await stage.officer.get(answer.path).json
            #expect(seen.at("lines.lastDate") == "2025-06-10")
            let decided = try await stage.officer.step(answer.path + "/decision")
            #expect(decided.at("benefit") == (units == 10 ? "300.00" : "0.00"))
        }
    }

    private func billTwiceAndBeyondAnAuthorisation(_ stage: InsuranceStage) async throws {
        var run = try await PolicyRun(
            stage, patient: "twice", plan: Self.plainPlan, from: "2025-01-01", to: "2025-12-31")
        let first = try await run.submit([june("DAILY", from: 1, units: 10, "1000")])
        let again = try await run.submit([june("DAILY", from: 2, units: 9, "900")])
        #expect(first.benefit == "1000.00" && again.codes == ["denied", "duplicate"])
        try await run.submit([june("LONGER", from: 2, units: 9, "900")])
        let longer = try await run.submit([june("LONGER", from: 1, units: 10, "1000")])
        #expect(longer.benefit == "100.00")

        let stay = try await run.submit([june("STAY", from: 1, units: 1, "1000")])
        let overlap = try await run.submit([june("STAY", from: 2, units: 1, "900")])
        #expect(stay.benefit == "1000.00")
        #expect(overlap.codes.first == "pending" && overlap.codes.contains("overlap"))

        try await run.submit([InsuranceStage.line("CARE", "100", on: "2025-06-01")])
        let five = june("CARE", from: 1, units: 5, "500")
        let period = try await run.submit([five])
        #expect(period.codes.first == "pending" && period.codes.contains("overlap"))
        let twice = try await run.submit([five])
        #expect(twice.codes == ["denied", "duplicate"])

        try await run.authorise(InsuranceStage.line("PHYSIO", "80"))
        let ten = InsuranceStage.line("PHYSIO", "8000", #","quantity":{"value":10}"#)
        let visits = try await run.submit([ten])
        #expect(visits.benefit == "80.00" && visits.codes.contains("authorisation-required"))
    }
}
