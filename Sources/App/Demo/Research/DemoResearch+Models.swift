import CairnKit

extension DemoResearch {
    /// Fits a risk model, which doctors can ask about a patient, and compares two drugs.
    func setUpModels() async throws {
        let researcher = try layout.client(.researcher)
        let age = "age@35..75"
        try await layout.step("risk-model") {
            try await researcher.post(
                "models",
                [
                    "outcome": "Type 2 diabetes=Condition?code=44054006",
                    "covariates": [age, "39156-5@24..34"], "epsilon": ExactDecimal(typed: "0.75"),
                    "rounds": 4,
                ])
        }
        try await layout.step("drug-comparison") {
            try await researcher.post(
                "models",
                [
                    "outcome": "4548-4@5..10", "treatment": "Metformin=860975",
                    "comparator": "Glipizide=310490", "covariates": ["gender"],
                ])
        }
    }
}
