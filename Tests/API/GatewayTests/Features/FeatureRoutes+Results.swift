extension FeatureRoutes {
    static let results = FeatureRoutes(
        permissions: [
            ("GET /results/{type}/{id}", "p"), ("POST /results/{type}/{id}/acknowledge", "D"),
            ("GET /old-results", "Do"), ("POST /old-results/acknowledge", "D"),
        ],
        questions: [Question("GET", "/results/Observation/parent-sugar")],
        // For doctors, and a nurse asks. The first finds its result as the page does.
        apart: ["acknowledgeResultWithoutOrder", "oldResults", "acknowledgeOldResults"])
}
