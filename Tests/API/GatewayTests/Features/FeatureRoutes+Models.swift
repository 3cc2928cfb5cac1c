extension FeatureRoutes {
    static let models = FeatureRoutes()
}
