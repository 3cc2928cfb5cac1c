extension FeatureRoutes {
    static let terminology = FeatureRoutes(
        permissions: [
            ("GET /api/v1/terminologies", "+"), ("POST /api/v1/terms/search", "+"),
            ("PUT /api/v1/terminologies/{name}", "a"),
        ],
        // Reference data: they read no record.
        apart: ["terminologies", "searchTerms", "importTerminology"])
}
