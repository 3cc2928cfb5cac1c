extension FeatureRoutes {
    static let signals = FeatureRoutes()
}
