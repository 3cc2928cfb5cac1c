extension FeatureRoutes {
    static let receivers = FeatureRoutes(
        permissions: [
            ("GET /receivers", "ao"), ("GET /receivers/{id}", "o"), ("POST /receivers/{id}", "o"),
        ],
        // They name systems, and no patient's record.
        apart: ["receivers", "decideReceiver", "decideReceiverSubmit"])
}
