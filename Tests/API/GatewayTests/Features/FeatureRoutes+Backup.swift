extension FeatureRoutes {
    static let backup = FeatureRoutes(
        permissions: [
            ("GET /lost-records", "aoDN"), ("GET /lost-records/end", "ao"),
            ("POST /lost-records/end", "ao"),
            ("GET /patients/{id}/lost-records", "DN"), ("POST /patients/{id}/lost-records", "DN"),
            ("POST /api/v1/reverts", "pc"),
        ],
        // They need a restore, as in NetworkRestoreTests, and read Patients as the chart does.
        apart: [
            "lostRecords", "endLossReview", "endLossReviewSubmit", "reviewLoss", "reviewLossSubmit",
            // It lists a person's or an import's writes, and says that one is hidden: RevertTests.
            "revertWrites",
        ])
}
