extension FeatureRoutes {
    static let hosting = FeatureRoutes(
        permissions: [
            ("GET /api/v1/guests", "a"), ("POST /api/v1/guests/{name}/stop", "a"),
            ("POST /api/v1/guests/{name}/start", "a"), ("DELETE /api/v1/guests/{name}", "ak"),
            ("GET /guests", "a"), ("POST /guests/{name}", "a"),
        ],
        // They read no record.
        apart: ["guests", "stopGuest", "startGuest", "removeGuest", "guestsPage", "switchGuest"])
}
