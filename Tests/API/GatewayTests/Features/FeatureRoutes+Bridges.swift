extension FeatureRoutes {
    static let bridges = FeatureRoutes(
        permissions: [
            ("GET /api/v1/bridges", "au"), ("POST /api/v1/bridges/relay", "*"),
            ("POST /api/v1/bridges/call", "*"),
        ],
        // They read no record for a person of this network.
        apart: ["bridges", "bridgeRelay", "bridgeCall"])
}
