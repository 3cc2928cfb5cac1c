extension FeatureRoutes {
    static let crossBorder = FeatureRoutes(
        permissions: [
            "POST /api/v1/cross-border/lookup", "POST /api/v1/cross-border/dispenses",
            "GET /api/v1/cross-border/dispenses", "GET /api/v1/cross-border/dispenses/{id}",
            "POST /api/v1/cross-border/dispenses/{id}/undo",
            "POST /api/v1/cross-border/dispenses/{id}/claim",
            "POST /api/v1/cross-border/dispenses/{id}/confirm", "GET /cross-border",
            "POST /cross-border", "GET /cross-border/{id}", "POST /cross-border/{id}",
        ].map { ($0, "P") },
        // They need a second network, which CrossBorderTests has.
        apart: [
            "foreignLookup", "foreignDispense", "foreignDispenses", "showForeignDispense",
            "undoForeignDispense", "foreignClaim", "confirmForeignClaim", "foreignCounterPage",
            "foreignCounterPageSubmit", "foreignDispensePage", "foreignDispensePageSubmit",
        ])
}
