import ClientKit
@testable import Cohorts
import FHIR
import FeatureKit
import Foundation
import LedgerCore
import MemberCalls
import NodeSupport
@testable import NodeTestSupport
import Studies
import StudiesContract
import Testing

/// Three members. The steps share one network, since starting it costs more than they do.
@Suite(.features) struct FederationTests {
    private let diabetes = "Condition?code=44054006"

    @Test func withoutNoiseResultsEqualBruteForce() async throws {
        try await TestNetwork.with(["North", "South", "West"]) { network in
            let people = try await StudyPopulation(network, patients: 42)
            let study = try await people.study(budget: 100)
            people.protect(addsNoise: false)
            // A copy is counted by its custodian alone.
            try await network[0].share(patient: "p0", with: network[1])
            try await network.eventually("the copy arrives") {
                try await network[1].administrator.find(diabetes + "&_count=100").count == 13
            }
            try await totals(people)
            try await accessLogs(network[1])
            try await groups(people)
            try await costs(people, study)
            try await means(people)
            try await marks(people)
            try await console(people, study)
            try await membersCheckThePayment(people, study)
            try await withdrawalAndSilence(people, study)
        }
    }

    private func totals(_ people: StudyPopulation) async throws {
        let cases: [([String], [String], (Subject) -> Bool)] = [
            ([], [], { _ in true }), ([diabetes], [], { $0.hasDiabetes }),
            (["Condition?code=none"], [], { _ in false }),
            (["Patient?gender:not=male"], [], { $0.gender != "male" }),
            (["Observation"], ["Patient?address-state=MA,NH"], { $0.region == "VT" }),
            ([diabetes], [diabetes], { _ in false }),
            ([diabetes], ["Condition?code=59621000"], { $0.hasDiabetes && !$0.hasHypertension }),
            (
                [
                    diabetes,
                    "Observation?code=29463-7&value-quantity=gt70|http://unitsofmeasure.org|kg",
                ],
                [], { $0.hasDiabetes && $0.weight > 70 }
            ),
            (
                ["Patient"], [diabetes + "&patient.gender=male"],
                { !($0.hasDiabetes && $0.gender == "male") }
            ),
        ]
        for (criteria, exclude, test) in cases {
            let result = try await people.count(.init(criteria: criteria, exclude: exclude))
            #expect(result.total == people.expected(test), "\(criteria) \(exclude)")
            #expect(result.missing.isEmpty && result.privacy.secureAggregation)
        }
        let beyond = try await people.send(.init(criteria: ["Procedure?code=1"]))
        #expect(beyond.status == 403 && beyond.shows("not approved for Procedure"))
        let hidden = try await people.send(.init(by: ["violence"]))
        #expect(hidden.status == 403 && hidden.shows("--sensitive sdv"))
    }

    /// Of the member's patients, p1 consents and p13 does not.
    private func accessLogs(_ member: TestMember) async throws {
        let officer = try await member.enrol(.privacyOfficer)
        for (patient, wasUsed) in [("p1", true), ("p13", false)] {
            let events = try await officer.find("AuditEvent?patient=\(patient)")
            #expect(events.contains { $0.at("purposeOfEvent.coding.code") == "HRESCH" } == wasUsed)
        }
    }

    private func groups(_ people: StudyPopulation) async throws {
        let cases: [(String, (Subject) -> [String])] = [
            ("age-band,gender", { [$0.gender, $0.ageBand] }),
            ("region,race", { [$0.region, $0.isAsian ? "asian" : "white"] }),
            ("sdoh,ethnicity", { ["unknown", $0.isHomeless ? "housing" : "none-recorded"] }),
            ("housing", { [$0.isHomeless ? "recorded" : "not-recorded"] }),
        ]
        for (by, labels) in cases {
            let result = try await people.count(.init(criteria: ["Observation"], by: [by]))
            #expect(result.groups.map(\.count).reduce(0, +) == people.expected { _ in true })
            for group in result.groups {
                let names = group.labels.map(\.name)
                #expect(group.count == people.expected { labels($0) == names }, "\(names)")
            }
        }
    }

    private func means(_ people: StudyPopulation) async throws {
        let result = try await people.count(
            .init(criteria: [diabetes], by: ["gender"], measure: "29463-7"))
        func isMean(_ mean: CohortResult.Mean?, of test: (Subject) -> Bool) -> Bool {
            let cohort = people.subjects.filter { $0.consents && $0.hasDiabetes && test($0) }
            let sum = cohort.map { min($0.weight, 200) }.reduce(0, +)
            return abs((mean?.value ?? 0) - Double(sum) / Double(cohort.count)) < 1e-4
        }
        #expect(isMean(result.mean) { _ in true })
        #expect(isMean(result.groups[1].mean) { $0.gender == "male" })
        let bins = (0..<10).map { bin in
            people.expected { $0.hasDiabetes && min($0.weight, 199) / 20 == bin }
        }
        #expect(result.histogram?.map(\.count) == bins)
    }

    private func costs(_ people: StudyPopulation, _ id: Identifier) async throws {
        func left() throws -> Double {
            Double(try people.network[0].node.studies.study(id).remaining) / 1_000
        }
        var query = CohortRequest(criteria: ["Patient?gender=female"], by: ["region"], epsilon: 0.2)
        let before = try left()
        let cost = try await people.cost(query)
        // The regions were found before.
        #expect(cost.epsilon == 0.4 && cost.epsilonLeft == before && cost.margin == 49)
        query.costMax = 0.399
        let refusal = try await people.send(query)
        #expect(refusal.status == 409 && refusal.shows("now costs 0.4", "0 was spent"))
        #expect(try left() == before)
        query.costMax = cost.epsilon
        #expect(try await people.count(query).privacy.epsilonSpent == cost.epsilon)
        #expect(try await people.cost(query).epsilon == 0)
        try await people.record(.yes, [people.subjects[0]], at: people.network[0])
        #expect(try await people.cost(query).epsilon == 1.4)
        #expect(try await people.send(query).shows("now costs 1.4", "0 was spent"))
    }

    private func marks(_ people: StudyPopulation) async throws {
        let result = try await people.count(
            .init(
                by: ["region"], regions: ["MA", "VT", #"=1,"2""#], measure: "29463-7", epsilon: 1))
        #expect(result.withinNoise == false && result.histogram?[0].withinNoise == true)
        #expect(result.groups.map(\.withinNoise) == [true, false, true, true])
        #expect(result.lines.contains { $0.hasPrefix("VT") && $0.hasSuffix("within the noise") })
        #expect(result.lines.contains { $0.hasPrefix("MA") && !$0.contains("noise") })
        #expect(result.csv[0].hasPrefix("row,region,from,to,patients,low,high,withinNoise,mean,"))
        #expect(result.csv[2] == #"group,"'=1,""2""",,,0,0,10,true,,,,"#)
        #expect(result.csv.count == 16 && result.csv[3].contains(",false,"))
    }

    private func console(_ people: StudyPopulation, _ id: Identifier) async throws {
        #expect(try await people.researcher.page("/cohorts").contains("Diabetes 100 (budget left"))
        for form in [
            ["diagnosis": "diabetes"], ["diagnosis": "1, type 2 diabtes"],
            ["criteria": "Condition?code=diabetes"],
        ] {
            let refusal = try await people.researcher.post("/cohorts", form: form)
            #expect(refusal.status >= 400 && refusal.text.contains("E11*,44054006 (Type 2"))
        }
        #expect(["COPD", "heart-failure", "t2dm"].allSatisfy { !CodeCriterion.isPlainName($0) })
        let form = [
            "diagnosis": "E11*, 44054006, 1,", "youngest": "50", "by": "region",
            "measure": "29463-7", "regions": "MA," + TestPerson.markup,
        ]
        let studies = people.network[0].node.studies
        let before = try studies.study(id).spent
        let cost = try await people.researcher.post("/cohorts", form: form)
        #expect(
            cost.shows("This query costs 2.5", "Count patients") && !cost.text.contains("<rect"))
        let query = String(decoding: try canonicalJSON(form.mapValues { [$0] }), as: UTF8.self)
        for (text, status) in [(query, 409), ("[", 422), (#"{"oldest":["999"]}"#, 422)] {
            let reply = try await people.researcher.post(
                "/cohorts", form: ["query": text, "cost": "2"])
            #expect(reply.status == status)
        }
        #expect(try studies.study(id).spent == before)
        let page = try await people.researcher.post(
            "/cohorts", form: ["query": query, "cost": "2.5"])
        #expect(page.shows("This cost 2.5", "within the noise"))
        #expect(try await people.researcher.post("/cohorts", form: form).shows("was free"))
        let total = people.expected { $0.hasDiabetes && $0.ageBand >= "50" }
        #expect(page.shows("About \(total) patients", "By region", "Body weight (kg)", "<rect"))
    }

    /// The researcher's node asks a member directly.
    private func membersCheckThePayment(_ people: StudyPopulation, _ id: Identifier) async throws {
        let node = people.network[0].node
        let member = people.network[1].id
        let study = try node.studies.study(id)
        let total = Statistic(kind: .count)
        let honest = try CohortQuestion(statistics: [total], milliEpsilon: 500).sumQuestion
        let cheap = SumQuestion(name: honest.name, body: honest.body, milliEpsilon: 1, length: 1)
        func offers() async -> [SumOffer] { await node.secureSums.open(study).offers.map(\.offer) }
        func ask(_ question: SumQuestion, _ offers: [SumOffer], pays: Bool = true) async throws
            -> [Int64]?
        {
            var order = SumOrder(study: "\(id)", question: question, offers: offers)
            if pays {
                order.height = try await node.studies.spend(
                    id, query: try order.digest, epsilon: question.milliEpsilon)
            }
            let part: Summand? = try? await node.memberCalls.ask(member, SumOrder.call, order)
            return part?.values
        }
        let round = await offers()
        #expect(try await ask(honest, round, pays: false) == nil)
        let part = try #require(try await ask(honest, round))
        #expect(part[0].magnitude > 1 << 24)
        #expect(try await ask(honest, round) == part)
        // Fewer keys would take masks off the same part.
        let own = "\(people.network[1].node.identity.node)"
        #expect(try await ask(honest, round.filter { $0.node == own }) == nil)
        #expect(try await ask(cheap, await offers()) == nil)
        let byID = Criterion(type: "Patient", parameters: [.init(name: "_id", value: "p1")])
        let cohort = try JSONDecoder().decode(
            Cohort.self,
            from: Data(#"{"exclude":[],"include":["#.utf8) + canonicalJSON(byID) + Data("]}".utf8))
        let naming = CohortQuestion(
            statistics: [Statistic(kind: .count, cohort: cohort)], milliEpsilon: 500)
        #expect(try await ask(naming.sumQuestion, await offers()) == nil)
        let swapped = zip(await offers(), round).map { new, old in
            new.node == own
                ? new
                : SumOffer(node: new.node, key: old.key, signature: new.signature, dataVersion: "")
        }
        #expect(try await ask(honest, swapped) == nil)
    }

    private func withdrawalAndSilence(_ people: StudyPopulation, _ id: Identifier) async throws {
        let query = CohortRequest(criteria: [diabetes])
        let leaver = people.subjects[4]
        let again = try await people.count(query)
        #expect(again.privacy.epsilonSpent == 0)
        try await people.record(.no, [leaver], at: people.home(of: leaver))
        #expect(try await people.count(query).total == people.expected(\.hasDiabetes) - 1)
        let node = people.network[0].node
        let silent = people.network[2]
        let round = await node.secureSums.open(try node.studies.study(id))
        try await people.network.stop(silent)
        let question = CohortQuestion(statistics: [Statistic(kind: .count)], milliEpsilon: 1)
        let dropout = await #expect(throws: SumDropout.self) {
            try await node.secureSums.sum(try question.sumQuestion, in: round)
        }
        #expect(dropout?.members == [silent.id])
        #expect(try await people.cost(query).missing == ["West"])
        let result = try await people.count(query)
        #expect(result.missing == ["West"] && result.members == ["North", "South"])
        #expect(!result.privacy.secureAggregation)
        #expect(
            result.total == people.expected { $0.hasDiabetes && people.home(of: $0) !== silent } - 1
        )
        // One that has left is not silent, and one that has withdrawn is not asked.
        let south = people.network[1].administrator
        try await people.network[0].administrator.stamp(
            "members", Act.strike(silent.id), version: 3, approvedBy: [south])
        try await south.stamp("studies", StudyContractCommand.decide(id, approves: false).bytes)
        try await people.network.agree()
        let rest = try await people.count(query)
        #expect(result.notAsked == nil && rest.missing.isEmpty && rest.notAsked == ["South"])
    }
}
