@testable import Cohorts
import FHIR
import FeatureKit
import LedgerCore
@testable import NodeTestSupport
import Testing

/// Each attack runs with its protection off and on. One member adds the least noise, so it is the
/// attacker's best case. A run fails by chance less than once in 100,000.
@Suite struct DisclosureTests {
    private let diabetes = "Condition?code=44054006"

    /// The attacker wants to know which patients have diabetes.
    @Test(arguments: [false, true])
    func differencesAndZerosRevealPatientsOnlyWithoutNoise(addsNoise: Bool) async throws {
        try await TestNetwork.with(["North"]) { network in
            let people = try await StudyPopulation(network, patients: 42)
            try await people.study(budget: 100)
            people.protect(addsNoise: addsNoise)
            let all = try await people.count(.init(criteria: [diabetes])).total
            var (byDifference, byZero) = (0, 0)
            let victims = people.subjects.filter(\.consents).prefix(addsNoise ? 36 : 10)
            for victim in victims {
                let named = "Patient?_id=\(victim.id)"
                let without = try await people.count(.init(criteria: [diabetes], exclude: [named]))
                let alone = try await people.count(.init(criteria: [diabetes, named]))
                if (without.total != all) == victim.hasDiabetes { byDifference += 1 }
                if (alone.total != 0) == victim.hasDiabetes { byZero += 1 }
            }
            #expect(addsNoise ? max(byDifference, byZero) < 34 : min(byDifference, byZero) == 10)
            // One patient lives in VT.
            let regions = try await people.count(.init(by: ["region"])).groups.map(\.labels[0].name)
            #expect(regions.contains("VT") != addsNoise && regions.contains("MA"))
        }
    }

    @Test func noiseAveragesAwayOnlyWithoutReuseAndBudget() async throws {
        try await TestNetwork.with(["North"]) { network in
            let people = try await StudyPopulation(network, patients: 42)
            let (large, small) = (
                try await people.study(budget: 500), try await people.study(budget: 3)
            )
            func totals(_ study: Identifier, _ rounds: Int, _ wording: (Int) -> String) async throws
                -> [Int64]
            {
                var totals: [Int64] = []
                for round in 0..<rounds {
                    let reply = try await people.send(
                        .init(study: "\(study)", criteria: [wording(round)], epsilon: 1))
                    guard reply.status == 200 else {
                        #expect(reply.shows("budget"), "\(reply.text)")
                        break
                    }
                    totals.append(
                        try #require(try reply.json["total"]?.numberText.flatMap { Int64($0) }))
                }
                return totals
            }
            people.protect(reusesAnswers: false)
            let fresh = try await totals(large, 170) { diabetes + "&_count=\($0)" }
            let average = Double(fresh.reduce(0, +)) / Double(fresh.count)
            #expect(
                Set(fresh).count > 1 && Int64(average.rounded()) == people.expected(\.hasDiabetes))

            people.protect()
            let repeated = try await totals(small, 20) { diabetes + "&_count=\($0)" }
            #expect(repeated.count == 20 && Set(repeated).count == 1)
            // The canonical form cannot know that these codes match nothing; the budget ends it.
            #expect(try await totals(small, 20) { diabetes + ",unused-\($0)" }.count == 2)
            try await network.restart(network[0])
            #expect(try await totals(small, 1) { _ in diabetes } == [repeated[0]])
        }
    }

    /// Whether an answer is drawn anew must not tell whether a new record matched.
    @Test func anyWriteRenewsAnAnswer() async throws {
        try await TestNetwork.with(["North"]) { network in
            let people = try await StudyPopulation(network, patients: 7)
            try await people.study(budget: 100)
            func cost() async throws -> Double {
                try await people.count(.init(criteria: [diabetes])).privacy.epsilonSpent
            }
            #expect(try await [cost(), cost()] == [0.5, 0])
            for (patient, code) in [("p1", "44054006"), ("p1", "1"), ("p6", "44054006")] {
                try await network[0].put(
                    "Condition", "new-\(patient)-\(code)",
                    #","subject":{"reference":"Patient/\#(patient)"},"#
                        + #""code":{"coding":[{"code":"\#(code)"}]}"#)
                #expect(try await [cost(), cost()] == [0.5, 0])
            }
        }
    }
}
