extension FeatureRoutes {
    static let receivers = FeatureRoutes(
        permissions: [
            ("GET /receivers", "ao"), ("GET /receivers/{id}", "o"), ("POST /receivers/{id}", "o"),
            ("GET /api/v1/receivers", "ao"), ("POST /api/v1/receivers/{id}/approve", "o"),
            ("POST /api/v1/receivers/{id}/stop", "o"),
        ],
        // They name systems, and no patient's record.
        apart: [
            "receivers", "decideReceiver", "decideReceiverSubmit", "listReceivers",
            "approveReceiver", "stopReceiver",
        ])
}

extension FeatureRoutes {
    static let accessLimits = FeatureRoutes(
        permissions: [
            ("GET /api/v1/access/limits", "o"), ("POST /api/v1/access/limits", "o"),
            ("POST /api/v1/access/suspensions/{id}/lift", "o"), ("GET /access-limits", "o"),
            ("POST /access-limits", "o"), ("POST /api/v1/chart-openings", "p"),
            ("GET /chart-openings/{id}", "p"), ("POST /chart-openings/{id}", "p"),
        ],
        questions: [Question("GET", "/chart-openings/parent")],
        // They name readers, and no patient.
        apart: [
            "accessLimits", "changeAccessLimits", "liftSuspension", "limitsPage",
            "limitsPageSubmit",
            // They would open what the other questions must not find. See DefaultTeamTests.
            "openChart", "openingFormSubmit",
        ])
}
