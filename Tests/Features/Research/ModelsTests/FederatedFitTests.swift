import Cohorts
import FHIR
import FeatureKit
import Foundation
import LedgerCore
@testable import Models
@testable import NodeTestSupport
import Studies
import Testing

/// Three members. The steps share one network, since starting it costs more than they do.
@Suite(.features) struct FederatedFitTests {
    static let diabetes = "Diabetes=Condition?code=44054006"
    private let risk = FitRequest(outcome: diabetes, covariates: ["age,gender", "8480-6"])

    @Test(.enabled(if: PooledFit.isWanted, "needs python3-sklearn"))
    func fitsEqualPooledFitsAndGiveSecondOpinions() async throws {
        try await TestNetwork.with(["North", "South", "West"]) { network in
            let people = try await ModelPopulation(network, patients: 75, budget: 26)
            people.addNoise(false)
            let models = try await pooledFits(people)
            try await repetition(people, models[0])
            try await refusals(people)
            try await console(people, models[2])
            try await SecondOpinionSteps(people, models).run()
            try await noise(people)
            try await withdrawalAndSilence(people)
        }
    }

    private func pooledFits(_ people: ModelPopulation) async throws -> [FittedModel] {
        let models = [
            try await people.fit(risk),
            try await people.fit(
                .init(
                    family: "linear", outcome: "Observation?code=4548-4",
                    covariates: ["age@30..80", Self.diabetes, "8480-6@90..437"],
                    criteria: ["Patient?gender=male"],
                    exclude: ["Observation?value-quantity=280"])),
            try await people.fit(
                .init(
                    outcome: "4548-4", covariates: ["age"], treatment: "Metformin=860975",
                    comparator: "Glipizide=310490")),
        ]
        let men = people.rows {
            [
                $0.isMale && $0.pressure != 280 ? $0.level : nil,
                min(max($0.age, 30), 80),
                $0.hasDiabetes.number, $0.pressure,
            ]
        }
        let arms = people.rows {
            [$0.level, $0.takesFirst == $0.takesSecond ? nil : $0.takesFirst.number, $0.age]
        }
        let all = people.rows {
            [$0.hasDiabetes.number, $0.age, $0.isMale.number, $0.pressure.map { min($0, 260) }]
        }
        let pooled = try PooledFit.all([
            .init(family: "logistic", rows: all), .init(family: "linear", rows: men),
            .init(family: "linear", rows: arms),
            .init(family: "linear", rows: arms.map { Array($0.prefix(2)) }),
        ])
        #expect(models.map(\.patients) == [all.count, men.count, arms.count])
        for (model, expected) in zip(models, pooled) {
            #expect(model.status == .converged && model.coefficients.count == expected.errors.count)
            #expect(model.members.count == 3 && model.privacy.secureAggregation)
            for (place, coefficient) in model.coefficients.enumerated() {
                #expect(abs(coefficient.estimate.value - expected.coefficients[place]) < 1e-6)
                #expect(abs(coefficient.standardError / expected.errors[place] - 1) < 1e-3)
            }
        }
        #expect(
            abs(try #require(models[2].crude).estimate.value - pooled[3].coefficients[1]) < 1e-6)
        #expect(abs(try #require(models[2].crude).standardError / pooled[3].errors[1] - 1) < 1e-3)
        #expect(models[2].privacy.rounds == 1)
        let study = try people.network[0].node.studies.study(named: "Diabetes")
        #expect(Double(study.spent) == 1_000 * models.map(\.privacy.epsilon).reduce(0, +))
        let officer = try await people.network[1].enrol(.privacyOfficer)
        for (patient, wasUsed) in [("p1", true), ("p13", false)] {
            let events = try await officer.find("AuditEvent?patient=\(patient)")
            #expect(events.contains { $0.at("purposeOfEvent.coding.code") == "HRESCH" } == wasUsed)
        }
        return models
    }

    private func repetition(_ people: ModelPopulation, _ model: FittedModel) async throws {
        try await people.network.restart(people.network[0])
        people.addNoise(false)
        let again = try await people.fit(
            .init(outcome: "Condition?code=44054006", covariates: ["8480-6", "male", "Years=age"]))
        #expect(again.id == model.id && again.privacy.epsilonSpent == 0)
    }

    private func refusals(_ people: ModelPopulation) async throws {
        let before = try people.network[0].node.studies.study(named: "Diabetes").spent
        let cases = [
            (#"{"covariates":["age"]}"#, 400, "needs an outcome"),
            (#"{"outcome":"4548-4"}"#, 400, "1 to 12 covariates"),
            (#"{"outcome":"4548-4","covariate":["age"]}"#, 400, "unknown field"),
            (#"{"outcome":"4548-4","covariates":"age"}"#, 400, "wrong type for covariates"),
            (#"{"outcome":"1-1","covariates":["age"]}"#, 400, "known range"),
            (#"{"outcome":"1-1@5..5 1","covariates":["age"]}"#, 400, "lower to a higher"),
            (#"{"outcome":"4548-4","covariates":["age","A=age"]}"#, 400, "twice"),
            (#"{"outcome":"4548-4","covariates":["age"],"family":"logistic"}"#, 400, "yes/no"),
            (#"{"outcome":"4548-4","covariates":["age"],"epsilon":1e300}"#, 400, "epsilon"),
            (#"{"outcome":"Patient?family=Roe","covariates":["age"]}"#, 400, "name a person"),
            (
                #"{"outcome":"Patient?birthdate=le1980-05-17","covariates":["age"],"#
                    + #""criteria":["Patient?birthdate=ge1980-05-17"]}"#, 400, "name a person"
            ),
            (#"{"outcome":"Procedure?code=1","covariates":["age"]}"#, 403, "for Procedure"),
            (
                #"{"outcome":"Condition?code=1","covariates":["age"],"treatment":"1","epsilon":1,"#
                    + #""rounds":12}"#, 403, "budget is too low"
            ), ("[]", 400, "not an object"),
        ]
        try await people.fit(.init(outcome: "4548-4", covariates: ["age"], epsilon: 1))
            .expectFiguresOrReason()
        for (body, status, words) in cases {
            let reply = try await people.researcher.post("/api/v1/models", json: body)
            #expect(reply.status == status && reply.shows(words), "\(body): \(reply.text)")
        }
        #expect(try people.network[0].node.studies.study(named: "Diabetes").spent == before + 1_000)
    }

    private func console(_ people: ModelPopulation, _ comparison: FittedModel) async throws {
        let path = try await people.researcher.save(
            "/new-model",
            [
                "study": comparison.study, "outcome": "Level <b>=4548-4",
                "covariates": "age\ngender",
                "epsilon": "0.1",
            ])
        #expect(
            try await people.researcher.get(path).shows("Level &lt;b&gt; by Age, Male", "<table"))
        let page = try await people.researcher.get("/models/\(comparison.id)")
        #expect(page.shows("Metformin versus Glipizide", "Observational", "Crude", "Adjusted"))
        #expect(try await people.researcher.page("/models").contains(path))
    }

    private func noise(_ people: ModelPopulation) async throws {
        let never = FitRequest(outcome: "4548-4", covariates: ["Condition?code=none"], epsilon: 0.1)
        #expect(try await people.fit(never).status == .inconclusive)
        people.addNoise(true)
        var sizes: Set<Int> = []
        for step in 1...8 {
            var request = risk
            request.criteria = ["Condition?code=none\(step)"]
            request.epsilon = 0.001
            let model = try await people.fit(request)
            model.expectFiguresOrReason()
            sizes.insert(model.patients)
        }
        // Each is 0 without noise.
        #expect(sizes != [0])

        // The noise that covers a patient of 256 members is far beyond that for one.
        let node = people.network[0].node
        let study = try node.studies.study(named: "Diabetes")
        let question = FitQuestion(
            specification: try FitPlan(risk, budget: 1, day: "2026-01-01").specification,
            coefficients: [0, 0, 0, 0])
        let part = try node.fits.compute(
            try question.sumQuestion(milliEpsilon: 1_000), of: study,
            try node.studies.participants(of: study), NoiseShare(members: 256, coversAll: true))
        #expect(part.values.contains { abs($0) > 500 * NewtonSums.one })
        people.addNoise(false)
    }

    private func withdrawalAndSilence(_ people: ModelPopulation) async throws {
        let request = FitRequest(outcome: "4548-4", covariates: ["age"], epsilon: 1)
        try await people.record(.no, [people.subjects[1]], at: people.network[1])
        try await people.network.stop(people.network[2])
        let model = try await people.fit(request)
        #expect(model.missing == ["West"] && !model.privacy.secureAggregation)
        #expect(model.patients == people.subjects.count { $0.consents && $0.number % 3 != 2 } - 1)
    }
}

extension FittedModel {
    /// It has figures, or says why not. JSON cannot carry a NaN, so those that came are finite.
    func expectFiguresOrReason() {
        #expect(isWellFormed)
        #expect(coefficients.isEmpty == warnings.contains { $0.hasPrefix("No estimate") })
    }
}
