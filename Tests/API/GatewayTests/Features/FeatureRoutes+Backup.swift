extension FeatureRoutes {
    static let backup = FeatureRoutes(
        permissions: [
            ("GET /lost-records", "aoDN"), ("GET /lost-records/end", "ao"),
            ("POST /lost-records/end", "ao"),
            ("GET /patients/{id}/lost-records", "DN"), ("POST /patients/{id}/lost-records", "DN"),
        ],
        // They need a restore, as in NetworkRestoreTests, and read Patients as the chart does.
        apart: [
            "lostRecords", "endLossReview", "endLossReviewSubmit", "reviewLoss", "reviewLossSubmit",
        ])
}
