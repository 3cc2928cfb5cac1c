import FHIR
import FHIRAPI

extension DemoResearch {
    /// Two surveys that the main patient can answer anonymously.
    func setUpSurveys() async throws {
        try await layout.step("surveys") {
            let client = try layout.client(.hospital)
            try await client.post(
                "surveys", ["title": "Your hospital stay", "effects": [String](), "batch": 5])
            try await client.post(
                "surveys",
                [
                    "title": "Side effects of atorvastatin",
                    "medicine": "http://www.whocc.no/atc|\(DemoProduct.atorvastatin.atc)",
                    "effects": ["Muscle pain", "Headache", "Nausea", "Something else"], "batch": 5,
                ])
        }
    }
}
