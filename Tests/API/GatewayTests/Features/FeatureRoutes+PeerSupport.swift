extension FeatureRoutes {
    static let peerSupport = FeatureRoutes()
}
