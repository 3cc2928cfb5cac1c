extension FeatureRoutes {
    static let trials = FeatureRoutes()
}
