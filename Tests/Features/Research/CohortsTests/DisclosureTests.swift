@testable import Cohorts
import FHIR
import FeatureKit
import LedgerCore
@testable import NodeTestSupport
import RecordStore
import Studies
import TestSupport
import Testing

/// Each attack runs with its protection off and on. One member adds the least noise, so it is the
/// attacker's best case. A run fails by chance less than once in 100,000.
@Suite(.features) struct DisclosureTests {
    private let diabetes = "Condition?code=44054006"

    /// The attacker wants to know which patients have diabetes.
    @Test(arguments: [false, true])
    func differencesAndZerosRevealPatientsOnlyWithoutNoise(addsNoise: Bool) async throws {
        try await TestNetwork.with(["North"]) { network in
            let people = try await StudyPopulation(network, patients: 42)
            try await people.study(budget: 100)
            people.protect(addsNoise: addsNoise)
            let all = try await people.count(.init(criteria: [diabetes])).total
            var byDifference = 0
            var byZero = 0
            let victims = people.subjects.filter(\.consents).prefix(addsNoise ? 36 : 10)
            for victim in victims {
                let named = victim.singledOut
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
            let large = try await people.study(budget: 500)
            let small = try await people.study(budget: 3)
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

    /// The researcher knows enough about a patient to single her out, and spends a whole default
    /// budget on her diagnosis. Counts and noise come from a member's code, with a seed.
    @Test func aDefaultBudgetRevealsADiagnosisThreeTimesInFourAtMost() async throws {
        try await TestNetwork.with(["North"]) { network in
            let people = try await StudyPopulation(network, patients: 9)
            let reply = try await people.researcher.post(
                "/api/v1/studies", json: #"{"title":"Default","purpose":"To count"}"#)
            let id = try await people.approve(
                try required(try reply.json.at("command").flatMap { Hex.decode($0) }))
            let node = network[0].node
            let study = try node.studies.study(id)
            let participants = try node.studies.participants(of: study)
            // The first has diabetes and is homeless, and the second neither.
            let victims = [people.subjects[8], people.subjects[1]]
            var random = SeededGenerator(seed: 40)
            let alone = NoiseShare(members: 1, coversAll: true)
            /// How often in 100 the sign of a score, over all that the budget pays for, is right.
            func percentRight(
                of runs: Int, _ requests: (Subject) -> CohortRequest, _ score: ([Int64]) -> Int64
            ) throws -> Int {
                var right = 0
                for victim in victims {
                    let plan = try QueryPlan(requests(victim), budget: study.budget, day: "")
                    // A modified node pays for the one statistic that it needs.
                    let question = CohortQuestion(
                        statistics: plan.question.statistics.suffix(1),
                        milliEpsilon: plan.question.milliEpsilon)
                    var evaluator = CohortEvaluator(node.records.index, participants)
                    let exact = try evaluator.vector(question.statistics[0])
                    for _ in 0..<runs / victims.count {
                        let sum = (0..<study.budget / question.cost).reduce(Int64(0)) { sum, _ in
                            sum
                                + score(
                                    question.statistics[0].noisy(
                                        exact, milliEpsilon: question.milliEpsilon, alone, &random))
                        }
                        let guess = sum == 0 ? Bool.random(using: &random) : sum > 0
                        if guess == victim.hasDiabetes { right += 1 }
                    }
                }
                return Int((100 * Double(right) / Double(runs)).rounded(.up))
            }
            // The best test there is: only the sign of each count says anything.
            func vote(_ count: Int64) -> Int64 { count > 0 ? 1 : -1 }
            for (epsilon, runs, expected) in [(nil, 1_000, 51...62), (1.0, 10_000, 71...75)] {
                let counting = try percentRight(
                    of: runs,
                    { .init(criteria: [$0.singledOut, diabetes], epsilon: epsilon) },
                    { vote($0[0]) })
                // A diagnosis moves her from one group to another, which changes two counts.
                let grouping = try percentRight(
                    of: runs,
                    { .init(criteria: [$0.singledOut], by: ["housing"], epsilon: epsilon) },
                    { vote($0[0]) - vote($0[1]) })
                #expect(expected.contains(counting) && expected.contains(grouping))
            }

            let named = try await people.send(
                .init(criteria: ["Patient?family=Roe&birthdate=1980-05-17", diabetes]))
            #expect(named.status == 400 && named.shows("name a person"))
            for number in 1...11 {
                let reply = try await people.send(
                    .init(criteria: [victims[0].singledOut, diabetes + ",x\(number)"]))
                #expect(reply.status == (number <= 10 ? 200 : 403), "\(reply.text)")
            }
        }
    }

    /// Her diagnosis is on record at all three members, so it changes a count by three. Each group
    /// of a table without patients has the noise of one study that spends a default budget at once.
    @Test func aPatientOfThreeMembersIsNoEasierToGuess() async throws {
        try await TestNetwork.with(["North", "South", "West"]) { network in
            let people = try await StudyPopulation(network, patients: 3)
            let victim = Subject(number: 4)
            for member in network.members { try await people.register([victim], at: member) }
            let node = network[0].node
            let study = try node.studies.study(try await people.study(budget: 4))
            people.protect(addsNoise: false)
            let request = CohortRequest(criteria: [victim.singledOut, diabetes], epsilon: 1)
            #expect(try await people.count(request).total == 3)

            people.protect()
            let table = try QueryPlan(
                .init(
                    criteria: ["Condition?code=none"],
                    by: ["gender,age,race,ethnicity,housing,food"]),
                budget: study.budget, day: "2026-01-01"
            ).question.statistics[1]
            let question = try CohortQuestion(statistics: [table], milliEpsilon: 1_000).sumQuestion
            func noise(without absent: Set<Identifier>) async throws -> [Int64] {
                let round = await node.secureSums.open(study, without: absent)
                return try await node.secureSums.sum(question, in: round).values
            }
            let sums = try await noise(without: [])
            // The best guess is "yes" from a count of 2 on. With equal noise at each member, it
            // would be right 77 times in 100.
            let right = sums.count { $0 < 2 } + sums.count { $0 + 3 >= 2 }
            #expect(sums.count > 3_000 && (63...71).contains(100 * right / (2 * sums.count)))
            let margin = DiscreteLaplace(sensitivity: 1, milliEpsilon: 1_000).margin(members: 3)
            #expect(100 * sums.count { abs($0) <= margin } / sums.count >= 94)

            // The noise follows the members that take part: the variances are 7.8 and 1.8.
            let ofTwo = try await noise(without: [network[1].id])
            #expect((7...11).contains(ofTwo.reduce(0) { $0 + $1 * $1 } / Int64(ofTwo.count)))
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
