import FHIR
import Testing

@testable import ClaimRules
@testable import Insurance

/// Periods, quantities and authorisations, through the rules alone.
@Suite struct ClaimPeriodTests {
    private let plan: InsurancePlan
    private let covered: ClaimFacts

    init() throws {
        let services = #""services":[{"code":"physio","priorAuthorisation":true}]"#
        plan = try InsurancePlan(json: Array(#"{"id":"p","currency":"USD",\#(services)}"#.utf8))
        let stay =
            #"{"resourceType":"Encounter","status":"in-progress","period":{"start":"2025-01-01"}}"#
        var facts = ClaimFacts()
        facts.citedRecords = [try JSONDocument(parsing: stay).root]
        covered = facts
    }

    private func june(_ first: Int, _ last: Int) -> String {
        let days = [first, last].map { ServiceDay.adding($0 - 1, to: "2025-06-01") }
        return #","servicedPeriod":{"start":"\#(days[0])","end":"\#(days[1])"}"#
    }

    private func claim(
        _ dates: String, units: Int = 1, price: Int = 100, code: String = "bed", more: String = ""
    ) throws -> ClaimContent {
        let text = """
            {"resourceType":"Claim","created":"2025-07-01"\(more),"item":[{"sequence":1,\
            "productOrService":{"text":"\(code)"},"quantity":{"value":\(units)},\
            "net":{"value":\(price)}\(dates)}]}
            """
        return try ClaimContent(try JSONDocument(parsing: text).root)
    }

    /// The facts once an officer has approved these claims, whose ids count from 0.
    private func after(_ claims: ClaimContent...) -> ClaimFacts {
        var facts = covered
        for (place, claim) in claims.enumerated() {
            let result = plan.adjudicate(claim, facts, review: OfficerReview())
            facts.add(AccountEntry(id: "\(place)", claim, result))
        }
        return facts
    }

    @Test(arguments: [1, 10])
    func theLastDayCountsForCoverageAndDeath(units: Int) throws {
        let stay = try claim(june(1, 10), units: units)
        #expect(plan.adjudicate(stay, covered).status == .approved)
        var facts = covered
        facts.coverageEnd = "2025-06-03"
        facts.deathDay = "2025-06-09"
        let result = plan.adjudicate(stay, facts)
        #expect(result.reasons == [.notInsured, .afterDeath, .outsideCoverage])
        #expect(result.status == .pending && result.lines[0].lastDay == "2025-06-10")
        #expect(result.lines[0].benefit == (units == 10 ? 3_000 : 0))
        for amount: Int64 in [2_000, 3_000, 4_000] {
            let set = plan.adjudicate(stay, facts, review: OfficerReview(amounts: [1: amount]))
            let refused: Int? = units == 10 && amount <= 3_000 ? 7 : nil
            #expect(set.benefit == amount && set.lines[0].refusedDays?.count == refused)
        }
        facts = covered
        facts.deathDay = "2025-05"
        #expect(plan.adjudicate(stay, facts).status == .pending)
        #expect(plan.adjudicate(stay, facts, review: OfficerReview()).status == .denied)
    }

    @Test func onlyTheSamePeriodIsADuplicate() throws {
        let claims = try [claim(june(1, 1)), claim(june(1, 10), units: 5), claim(june(1, 20))]
        for (place, first) in claims.enumerated() {
            for (other, second) in claims.enumerated() {
                let result = plan.adjudicate(second, after(first))
                #expect(result.reasons == [place == other ? .duplicate : .overlap])
                #expect(result.status == (place == other ? .denied : .pending))
            }
        }
    }

    @Test func aUnitHasItsPriceAndAnOpenAuthorisationNeedsAnOfficer() throws {
        let request = try claim(
            june(1, 30), units: 5, price: 400, code: "physio", more: #","use":"preauthorization""#)
        let visit = try claim(june(5, 5), price: 200, code: "physio")
        var waiting = covered
        waiting.add(AccountEntry(id: "0", request, plan.adjudicate(request, covered)))
        #expect(plan.adjudicate(visit, waiting).status == .pending)

        let facts = after(request, try claim(june(1, 3), units: 3, price: 150, code: "physio"))
        #expect(plan.adjudicate(visit, facts).benefit == 8_000)
        let across = try claim(june(28, 40), units: 2, price: 160, code: "physio")
        #expect(plan.adjudicate(across, facts).status == .pending)
        let granted = plan.adjudicate(across, facts, review: OfficerReview(allowsAll: true))
        #expect(granted.lines[0].draws?.map(\.thousandths) == [2_000])
    }

    private func request(_ dates: String, units: Int, price: Int) throws -> ClaimContent {
        try claim(
            dates, units: units, price: price, code: "physio", more: #","use":"preauthorization""#)
    }

    @Test func theAuthorisationThatEndsFirstIsUsedFirst() throws {
        let month = try request(june(1, 30), units: 2, price: 100)
        let twoDays = try request(june(1, 2), units: 2, price: 180)
        let visits = try claim(june(1, 6), units: 6, price: 600, code: "physio")
        #expect(plan.adjudicate(visits, after(month, twoDays)).benefit == 28_000)
        #expect(plan.adjudicate(visits, after(twoDays, month)).benefit == 28_000)
    }

    @Test func whatWasDrawnCountsAgainstACorrectedAuthorisation() throws {
        let three = try request(june(1, 30), units: 3, price: 240)
        let five = try request(june(1, 30), units: 5, price: 400)
        let paid = try claim(june(1, 3), units: 3, price: 240, code: "physio")
        let granted = plan.adjudicate(five, covered, review: OfficerReview())
        let correction = AccountEntry(id: "correction", five, granted)
        var facts = covered
        facts.add(AccountEntry(id: "paid", paid, plan.adjudicate(paid, after(three))))
        facts.add(correction)
        let more = try claim(june(10, 14), units: 5, price: 400, code: "physio")
        let result = plan.adjudicate(more, facts)
        #expect(result.benefit == 16_000)

        facts = covered
        facts.add(correction)
        facts.add(AccountEntry(id: "more", more, result))
        #expect(plan.adjudicate(paid, facts).benefit == 24_000)
    }

    @Test func daysAreBilledOnce() throws {
        let daily = after(try claim(june(1, 10), units: 10))
        #expect(plan.adjudicate(try claim(june(2, 10), units: 9), daily).status == .denied)
        let longer = plan.adjudicate(try claim(june(9, 12), units: 4), daily)
        #expect(longer.status == .partial && longer.benefit == 5_000)
        #expect(longer.lines[0].duplicateDays == ["2025-06-09", "2025-06-10"])

        let first = try claim(june(1, 10))
        let overlap = plan.adjudicate(try claim(june(2, 10)), after(first))
        #expect(overlap.status == .pending && overlap.reasons == [.overlap])
        #expect(overlap.withFormerReasons.reasons == [.needsReview])
        #expect(plan.adjudicate(try claim(june(11, 12)), after(first)).status == .approved)

        var owing = covered
        owing.unrefunded = [AccountEntry(id: "0", first, plan.adjudicate(first, covered))]
        #expect(plan.adjudicate(first, owing).reasons == [.refundOpen])
        var reopened = plan.adjudicate(first, after(first))
        reopened.noteOpenRefunds(of: first, owing)
        #expect(reopened.reasons == [.duplicate, .refundOpen])
    }

    @Test func unclearDatesGoToAnOfficer() throws {
        let periods = [
            #""start":"2025-06-01""#, #""end":"2025-06-01""#,
            #""start":"2025-12-30","end":"2026-01-02""#,
        ]
        for dates in ["", june(10, 1)] + periods.map({ #","servicedPeriod":{\#($0)}"# }) {
            let result = plan.adjudicate(try claim(dates), covered)
            #expect(result.status == .pending && result.reasons == [.unclearPeriod], "\(dates)")
        }
        let moment = try claim(#","servicedPeriod":{"start":"2025-06-01T09:00:00Z"}"#)
        #expect(plan.adjudicate(moment, covered).status == .approved)
    }

    @Test func anAuthorisationHasUnitsAnAmountAndAPeriod() throws {
        let request = try claim(
            june(1, 5), price: 80, code: "physio", more: #","use":"preauthorization""#)
        let facts = after(request)
        func benefit(_ dates: String, _ units: Int, _ price: Int) throws -> Int64 {
            let visits = try claim(dates, units: units, price: price, code: "physio")
            return plan.adjudicate(visits, facts).benefit
        }
        #expect(try benefit(june(1, 1), 10, 8_000) == 8_000)
        #expect(try benefit(june(1, 10), 10, 500) == 5_000)
        #expect(try benefit(june(6, 6), 1, 80) == 0)

        let visit = try claim(june(1, 1), price: 50, code: "physio")
        let next = try claim(june(2, 2), price: 10, code: "physio")
        #expect(plan.adjudicate(next, after(request, visit)).reasons == [.authorisationRequired])
        let unknown = try claim(
            june(2, 2), code: "physio", more: #","insurance":[{"preAuthRef":["7"]}]"#)
        #expect(plan.adjudicate(unknown, covered).status == .pending)
    }

    @Test func anOlderOutcomeStillUsesItsAuthorisationAndItsDays() throws {
        let request = try claim("", units: 2, code: "physio", more: #","use":"preauthorization""#)
        let visits = try claim(june(1, 2), units: 2, code: "physio")
        var facts = after(request)
        var stored = plan.adjudicate(visits, facts)
        stored.lines[0].lastDay = nil
        stored.lines[0].draws = nil
        facts.add(AccountEntry(id: "1", visits, stored))
        let again = try claim(june(2, 2), code: "physio")
        #expect(plan.adjudicate(again, facts).reasons == [.authorisationRequired])
        let allowed = plan.adjudicate(again, facts, review: OfficerReview(allowsAll: true))
        #expect(allowed.reasons.contains(.overlap))
    }
}
