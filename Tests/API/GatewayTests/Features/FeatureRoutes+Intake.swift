extension FeatureRoutes {
    static let intake = FeatureRoutes(
        permissions: [
            "POST /api/v1/imports", "POST /api/v1/imports/format", "GET /api/v1/intake",
            "GET /api/v1/intake/{id}", "GET /api/v1/intake/{id}/content",
            "POST /api/v1/intake/{id}/replay", "POST /api/v1/intake/{id}/discard", "GET /intake",
            "GET /intake/{id}", "POST /intake/{id}", "GET /intake/{id}/discard",
            "POST /intake/{id}/discard", "GET /spreadsheets", "POST /spreadsheets",
        ].map { ($0, "pc") },
        apart: [
            // As a conditional create does, an import finds a hidden Patient by its identifier. It
            // does not name that Patient.
            "importFile", "spreadsheetPageSubmit",
            // About what the caller sent.
            "importFormat", "spreadsheetPage",
            // They take a waiting import, which may have no patient: IntakeTests asks as others.
            "intakeQueue", "intakeItem", "intakeContent", "replayIntakeItem", "discardIntakeItem",
            "intakeQueuePage", "intakeItemPage", "intakeItemPageSubmit", "intakeDiscardPage",
            "intakeDiscardPageSubmit",
        ])
}
