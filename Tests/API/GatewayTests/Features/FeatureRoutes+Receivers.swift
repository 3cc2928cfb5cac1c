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
