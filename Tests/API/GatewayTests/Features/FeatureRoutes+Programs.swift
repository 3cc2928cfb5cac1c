extension FeatureRoutes {
    static let programs = FeatureRoutes(
        permissions: [
            "GET /api/v1/programs", "GET /api/v1/programs/{name}/state",
            "GET /api/v1/programs/{name}/events", "POST /api/v1/programs/{name}/query",
            "GET /programs", "GET /programs/{name}",
        ].map { ($0, "aucposEI") },
        // They read no record.
        apart: [
            "programs", "programState", "programEvents", "queryProgram", "programsPage",
            "programPage",
        ])
}
