extension FeatureRoutes {
    static let hl7v2 = FeatureRoutes(
        permissions: [("GET /api/v1/hl7v2/results/{id}", "p")],
        // The family has no DiagnosticReport. Each record is read as by `GET /fhir/{type}/{id}`.
        apart: ["readResultAsHL7v2"])
}
