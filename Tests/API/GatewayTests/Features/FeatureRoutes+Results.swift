extension FeatureRoutes {
    static let results = FeatureRoutes(
        permissions: [
            ("GET /results/{type}/{id}", "p"), ("POST /results/{type}/{id}/acknowledge", "D"),
        ],
        questions: [
            Question("GET", "/results/Observation/parent-sugar"),
            Question("POST", "/results/Observation/parent-sugar/acknowledge"),
        ])
}
