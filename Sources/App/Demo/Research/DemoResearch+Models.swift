import FHIR
import FHIRAPI
import SampleData

extension DemoResearch {
    /// Fits a risk model and a comparison of two drugs, and asks the first about the main patient.
    func setUpModels() async throws {
        let (researcher, age) = (try layout.client(.researcher), "age@25..85")
        try await layout.step("drug-comparison") {
            try await researcher.post(
                "models",
                [
                    "outcome": "4548-4@5..10", "treatment": "Metformin=860975",
                    "comparator": "Glipizide=310490", "covariates": [age], "epsilon": 1,
                ])
        }
        try await layout.step("risk-model") {
            let model = try await researcher.post(
                "models",
                [
                    "outcome": "Type 2 diabetes=Condition?code=44054006",
                    "covariates": [age, "39156-5@19..39"], "epsilon": 1,
                ])
            // The noise may, rarely, leave no estimate.
            guard model["status"]?.string == "converged" else { return }
            let patient = SampleStory.patientID(.main, at: .hospital)
            let doctor = try layout.client(try .named("doctor"))
            guard
                try await doctor.list("entry", at: "/fhir/RiskAssessment?patient=\(patient)")
                    .isEmpty
            else { return }
            try await doctor.post("predictions", ["model": model["id"], "patient": patient])
        }
    }
}
